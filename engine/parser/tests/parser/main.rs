//! Tests of the parser's public interface.

mod depth;
mod properties;
mod source_texts;
mod statements;
