//! Reduces types and signatures to words that do not change when an item moves or a parameter is renamed.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{FnArg, GenericParam, Generics, Signature};

/// Returns the tokens separated by spaces, without lifetimes, module paths and commas. `own` replaces `Self`.
pub(crate) fn words(syntax: impl ToTokens, own: &str) -> String {
    let mut all = Vec::new();
    flatten(syntax.to_token_stream(), &mut all);
    let mut kept: Vec<&str> = Vec::new();
    let mut rest = &all[..];
    while let Some((word, after)) = rest.split_first() {
        let is_module =
            word.starts_with(|c: char| c.is_lowercase()) && after.starts_with(&[":".into(), ":".into()]);
        rest = after;
        match word.as_str() {
            _ if is_module => rest = &after[2..],
            "'" => rest = &after[1..],
            "," => {}
            ">" if kept.last() == Some(&"<") => _ = kept.pop(),
            "Self" => kept.push(own),
            _ => kept.push(word),
        }
    }
    kept.join(" ")
}

fn flatten(tokens: TokenStream, words: &mut Vec<String>) {
    for token in tokens {
        let TokenTree::Group(group) = token else {
            words.push(token.to_string());
            continue;
        };
        let [open, close] = match group.delimiter() {
            Delimiter::Bracket => ["[", "]"],
            Delimiter::Brace => ["{", "}"],
            Delimiter::Parenthesis | Delimiter::None => ["(", ")"],
        };
        words.push(open.to_owned());
        flatten(group.stream(), words);
        words.push(close.to_owned());
    }
}

/// Describes the type and constant parameters of an item, and their bounds.
pub(crate) fn generics(of: &Generics, own: &str) -> String {
    let parameters = of.params.iter().filter(|one| !matches!(one, GenericParam::Lifetime(_)));
    let parts =
        parameters.map(|one| words(one, own)).chain(of.where_clause.iter().map(|one| words(one, own)));
    parts.map(|part| format!(" [ {part} ]")).collect()
}

/// Describes the lifetime parameters of a type, which a field or an alias must spell out.
pub(crate) fn lifetimes(of: &Generics) -> String {
    " '_".repeat(of.lifetimes().count())
}

pub(crate) fn function(of: &Signature, own: &str) -> String {
    let parameter = |input: &FnArg| match input {
        FnArg::Receiver(receiver) => format!("self : {}", words(&receiver.ty, "self")),
        FnArg::Typed(typed) => words(&typed.ty, own),
    };
    let parameters: Vec<String> = of.inputs.iter().map(parameter).collect();
    let qualifiers = [of.asyncness.map(|_| "async "), of.unsafety.map(|_| "unsafe ")];
    let qualifiers: String = qualifiers.into_iter().flatten().collect();
    let (generics, result) = (generics(&of.generics, own), words(&of.output, own));
    format!("{qualifiers}fn{generics} ( {} ) {result}", parameters.join(" , "))
}
