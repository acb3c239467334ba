//! Full-text search: the tsvector and tsquery types, parsing, matching and ranking.
//!
//! | module | purpose |
//! | --- | --- |
//! | `lexer` | splitting text into tokens |
//! | `configuration` | normalizing tokens to lexemes, with stemming and stop words |
//! | `vector` | `tsvector`, the lexemes of a document |
//! | `query`, `reading` | `tsquery` and its parsers |
//! | `rewrite` | `ts_rewrite` |
//! | `matching`, `rank`, `headline` | `@@`, `ts_rank` and `ts_headline` |

mod configuration;
mod headline;
mod lexer;
mod matching;
mod query;
mod rank;
mod reading;
mod rewrite;
mod vector;

pub use configuration::{Configuration, NormalizedToken};
pub use headline::{Options, headline};
pub use lexer::{Kind, Token, Tokens};
pub use query::{Node, TsQuery, Word};
pub use rank::{WEIGHTS, rank, rank_by_covers};
pub use vector::{Lexeme, LexemePosition, TsVector};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `LexemePosition`")]
pub use self::LexemePosition as Place;
#[deprecated(since = "0.3.0", note = "renamed to `NormalizedToken`")]
pub use self::NormalizedToken as Indexed;
