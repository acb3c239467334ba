//! Full-text search: the tsvector and tsquery types, parsing, matching and ranking.
//!
//! | module | purpose |
//! | --- | --- |
//! | `lexer` | splitting text into tokens |
//! | `configuration` | choosing the dictionaries for a token |
//! | `dictionary`, `stop_words`, `stem_cache` | normalizing a token to a lexeme, with stemming and stop words |
//! | `vector`, `lexeme` | `tsvector`, the lexemes of a document |
//! | `query`, `reading` | `tsquery` and its parsers |
//! | `data_types` | the type descriptors of both |
//! | `rewrite` | `ts_rewrite` |
//! | `matching`, `rank`, `headline` | `@@`, `ts_rank` and `ts_headline` |

mod configuration;
mod data_types;
mod dictionary;
mod headline;
mod lexeme;
mod lexer;
mod matching;
mod query;
mod rank;
mod reading;
mod rewrite;
mod stem_cache;
mod stop_words;
mod vector;

pub use configuration::{Configuration, NormalizedToken};
pub use dictionary::{BuiltinDictionary, Dictionary, Language, Lexized, Template};
pub use headline::{Options, headline};
pub use lexeme::Lexeme;
pub use lexer::{Token, TokenKind, Tokens};
pub use query::{Node, QueryOperand, TsQuery};
pub use rank::{DEFAULT_WEIGHTS, rank, rank_cover_density};
pub use vector::{LexemePosition, TsVector};
pub(crate) use vector::{Positions, WordEntry};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `DEFAULT_WEIGHTS`")]
pub use self::DEFAULT_WEIGHTS as WEIGHTS;
#[deprecated(since = "0.3.0", note = "renamed to `LexemePosition`")]
pub use self::LexemePosition as Place;
#[deprecated(since = "0.3.0", note = "renamed to `NormalizedToken`")]
pub use self::NormalizedToken as Indexed;
#[deprecated(since = "0.3.0", note = "renamed to `QueryOperand`")]
pub use self::QueryOperand as Word;
#[deprecated(since = "0.3.0", note = "renamed to `TokenKind`")]
pub use self::TokenKind as Kind;
#[deprecated(since = "0.3.0", note = "renamed to `rank_cover_density`")]
pub use self::rank_cover_density as rank_by_covers;
