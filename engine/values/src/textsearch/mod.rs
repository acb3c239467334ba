//! Text search: what a document and a query for it are made of, and how they are compared.
//!
//! | module | idea |
//! | --- | --- |
//! | `lexer` | text becomes tokens |
//! | `configuration` | tokens become lexemes: by language, without stop words |
//! | `vector` | `tsvector`, a document's lexemes |
//! | `query`, `reading` | `tsquery`, and the ways to write one |
//! | `rewrite` | a query with a part replaced |
//! | `matching`, `rank`, `headline` | whether, how well and where a document answers |

mod configuration;
mod headline;
mod lexer;
mod matching;
mod query;
mod rank;
mod reading;
mod rewrite;
mod vector;

pub use configuration::{Configuration, Indexed};
pub use headline::{Options, headline};
pub use lexer::{Kind, Token, Tokens};
pub use query::{Node, TsQuery, Word};
pub use rank::{WEIGHTS, rank, rank_by_covers};
pub use vector::{Lexeme, Place, TsVector};
