//! Full-text search functions and operators: tsvector, tsquery, ranking and headlines.

use super::args::text;
use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::json::{Json, Node, map_strings, text_with_mapped_strings};
use crate::textsearch::{
    BuiltinDictionary, Configuration, DEFAULT_WEIGHTS, Dictionary, LexemePosition, Lexized,
    Node as QueryNode, Options, Positions, Token, TokenKind, Tokens, TsQuery, TsVector, WordEntry, headline,
    rank, rank_cover_density,
};
use crate::{Array, Datum, SqlError, SqlResult, SqlType, function, sqlstate};

const TEXTS: SqlType = SqlType::TEXT_ARRAY;
const SMALL_INTEGERS: SqlType = SqlType::from_oid_unchecked(1005);
const LETTERS: SqlType = SqlType::from_oid_unchecked(1002);
const REALS: SqlType = SqlType::from_oid_unchecked(1021);

fn wrong() -> SqlError {
    SqlError::internal("text search function called with an argument of the wrong type")
}

fn vector(d: &Datum) -> SqlResult<&TsVector> {
    if let Datum::TsVector(vector) = d { Ok(vector) } else { Err(wrong()) }
}

fn query(d: &Datum) -> SqlResult<&TsQuery> {
    if let Datum::TsQuery(query) = d { Ok(query) } else { Err(wrong()) }
}

fn array(d: &Datum) -> SqlResult<&Array> {
    d.as_array().ok_or_else(wrong)
}

fn of_vector(vector: TsVector) -> SqlResult<Datum> {
    Ok(Datum::TsVector(vector.into()))
}

fn of_query(query: TsQuery) -> SqlResult<Datum> {
    Ok(Datum::TsQuery(query.into()))
}

fn lookup_failed(what: &str, oid: u32) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("cache lookup failed for text search {what} {oid}"))
}

/// Returns the OID of `default_text_search_config`.
fn default_configuration(cx: &CallContext<'_>) -> SqlResult<u32> {
    match &cx.styles.user_search_configuration {
        Some(name) => cx.catalog.object_named(SqlType::REGCONFIG, name),
        None => Ok(cx.styles.search_configuration),
    }
}

/// Returns the text search configuration from the first argument or from the session default, with the remaining arguments.
fn configured<'a, 'c>(cx: &CallContext<'c>, a: &'a [Datum]) -> SqlResult<(&'c Configuration, &'a [Datum])> {
    let (oid, rest) = match a {
        [Datum::Oid(oid), rest @ ..] => (*oid, rest),
        all => (default_configuration(cx)?, all),
    };
    let found = Configuration::from_oid(oid).or_else(|| cx.formatting.catalog.search_configuration(oid));
    Ok((found.ok_or_else(|| lookup_failed("configuration", oid))?, rest))
}

/// Returns the dictionary that a `regdictionary` argument names.
pub(super) fn dictionary(cx: &CallContext<'_>, argument: &Datum) -> SqlResult<Dictionary> {
    let Datum::Oid(oid) = *argument else { return Err(wrong()) };
    let builtin = BuiltinDictionary::from_oid(oid).map(|one| one.dictionary);
    builtin.or_else(|| cx.catalog.search_dictionary(oid)).ok_or_else(|| lookup_failed("dictionary", oid))
}

fn to_vector(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (configuration, rest) = configured(cx, a)?;
    let mut words = Vec::new();
    TsVector::extract_entries(configuration, text(&rest[0]), &mut 0, &mut words);
    of_vector(TsVector::of_document(words)?)
}

/// The kinds of JSON content that `json_to_tsvector` indexes.
#[derive(Default)]
struct Parts {
    keys: bool,
    strings: bool,
    numbers: bool,
    booleans: bool,
}

impl Parts {
    /// Parses the filter argument: `"all"`, or a list such as `["string", "key"]`.
    fn read(filter: Json<'_>) -> SqlResult<Parts> {
        let wrong = |message: &str, hint: &str| {
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).hint(hint))
        };
        let mut parts = Parts::default();
        let mut add = |word: Json<'_>| {
            let Json::String(word) = word else {
                return wrong("flag array element is not a string", POSSIBLE);
            };
            match &word.to_ascii_lowercase()[..] {
                "all" => parts = Parts { keys: true, strings: true, numbers: true, booleans: true },
                "key" => parts.keys = true,
                "string" => parts.strings = true,
                "numeric" => parts.numbers = true,
                "boolean" => parts.booleans = true,
                _ => return wrong(&format!("wrong flag in flag array: \"{word}\""), POSSIBLE),
            }
            Ok(())
        };
        match filter {
            Json::Array(words) => words.iter().try_for_each(add)?,
            word @ Json::String(_) => add(word)?,
            _ => wrong("wrong flag type, only arrays and scalars are allowed", POSSIBLE)?,
        }
        Ok(parts)
    }
}

const POSSIBLE: &str = "Possible values are: \"string\", \"numeric\", \"boolean\", \"key\", and \"all\".";

/// Collects the lexemes of a JSON document. A position gap between values keeps phrases from spanning them.
fn words_of_json(
    configuration: &Configuration,
    json: Json<'_>,
    parts: &Parts,
    (at, out): (&mut usize, &mut Vec<WordEntry>),
) {
    let mut add = |text: &str| {
        let before = out.len();
        TsVector::extract_entries(configuration, text, at, out);
        *at += usize::from(out.len() > before);
    };
    match json {
        Json::String(text) if parts.strings => add(text),
        Json::Number(number) if parts.numbers => add(&number.numeric().to_string()),
        Json::Bool(b) if parts.booleans => add(if b { "true" } else { "false" }),
        Json::Array(items) => {
            items.iter().for_each(|item| words_of_json(configuration, item, parts, (&mut *at, &mut *out)));
        }
        Json::Object(members) => {
            for (name, value) in members.iter() {
                if parts.keys {
                    let before = out.len();
                    TsVector::extract_entries(configuration, name, at, out);
                    *at += usize::from(out.len() > before);
                }
                words_of_json(configuration, value, parts, (&mut *at, &mut *out));
            }
        }
        _ => {}
    }
}

fn json_to_vector(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (configuration, rest) = configured(cx, a)?;
    let read;
    let json = match &rest[0] {
        Datum::Jsonb(json) => json.root(),
        other => {
            read = Node::parse(text(other))?;
            read.root()
        }
    };
    let parts = match rest.get(1) {
        Some(Datum::Jsonb(filter)) => Parts::read(filter.root())?,
        _ => Parts { strings: true, ..Parts::default() },
    };
    let mut words = Vec::new();
    words_of_json(configuration, json, &parts, (&mut 0, &mut words));
    of_vector(TsVector::of_document(words)?)
}

/// Converts text to a tsquery with `how`, one of the four `*to_tsquery` parsers.
fn read(
    cx: &CallContext<'_>,
    a: &[Datum],
    how: fn(&Configuration, &str) -> SqlResult<TsQuery>,
) -> SqlResult<Datum> {
    let (configuration, rest) = configured(cx, a)?;
    of_query(how(configuration, text(&rest[0]))?)
}

fn matches(vector: &Datum, query: &Datum) -> SqlResult<Datum> {
    let (Datum::TsVector(vector), Datum::TsQuery(query)) = (vector, query) else { return Err(wrong()) };
    Ok(Datum::Bool(query.matches(vector)))
}

/// Implements `text @@ tsquery` and `text @@ text`.
fn text_matches(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let vector = to_vector(cx, &a[..1])?;
    match &a[1] {
        Datum::Text(_) => matches(&vector, &read(cx, &a[1..], TsQuery::from_plain_text)?),
        query => matches(&vector, query),
    }
}

/// Combines two queries with the operator that `pair` builds.
fn join(a: &[Datum], pair: impl Fn(QueryNode, QueryNode) -> QueryNode) -> SqlResult<Datum> {
    of_query(match (query(&a[0])?.root.clone(), query(&a[1])?.root.clone()) {
        (Some(left), Some(right)) => TsQuery::new(Some(pair(left, right)))?,
        (left, right) => TsQuery { root: left.or(right) },
    })
}

fn phrase(a: &[Datum], distance: i64) -> SqlResult<Datum> {
    let distance = u16::try_from(distance).ok().filter(|distance| *distance <= 1 << 14).ok_or_else(|| {
        let message = "distance in phrase operator must be an integer value between zero and 16384 inclusive";
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
    })?;
    join(a, |left, right| QueryNode::phrase(left, distance, right))
}

/// Whether every lexeme of `part` occurs in `whole`.
fn contains(whole: &TsQuery, part: &TsQuery) -> Datum {
    let mut has_all = true;
    let mut look_up = |word: &str| {
        let mut is_found = false;
        whole.root.iter().for_each(|root| root.for_each_operand(&mut |own| is_found |= *own.text == *word));
        has_all &= is_found;
    };
    part.root.iter().for_each(|root| root.for_each_operand(&mut |word| look_up(&word.text)));
    Datum::Bool(has_all)
}

/// Converts a weight letter to its number, from 0 for D to 3 for A.
fn weight(letter: &Datum) -> SqlResult<u8> {
    let letter = text(letter);
    match letter.as_bytes().first().map(u8::to_ascii_uppercase) {
        Some(letter @ b'A'..=b'D') => Ok(b'D' - letter),
        _ => {
            let message = format!("unrecognized weight: \"{letter}\"");
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
    }
}

/// Returns the strings of a lexeme array, without its NULL elements.
fn texts(array: &Array) -> Vec<&str> {
    array.items.iter().filter_map(Datum::as_str).collect()
}

fn set_weight(a: &[Datum]) -> SqlResult<Datum> {
    let weight = weight(&a[1])?;
    let only = a.get(2).map(|only| array(only).map(texts)).transpose()?;
    let change = |lexeme: &WordEntry| match &only {
        Some(only) if !only.contains(&&*lexeme.word) => Positions::from_slice(&lexeme.places),
        _ => lexeme.places.iter().map(|place| LexemePosition::new(place.position().into(), weight)).collect(),
    };
    of_vector(vector(&a[0])?.map_positions(change))
}

fn delete(a: &[Datum]) -> SqlResult<Datum> {
    let mut gone = match &a[1] {
        Datum::Array(array) => texts(array),
        one => return of_vector(vector(&a[0])?.filter_entries(|lexeme| lexeme.word.as_str() != text(one))),
    };
    gone.sort_unstable();
    of_vector(vector(&a[0])?.filter_entries(|lexeme| gone.binary_search(&lexeme.word.as_str()).is_err()))
}

fn filter(a: &[Datum]) -> SqlResult<Datum> {
    let weights = array(&a[1])?.items.iter().map(weight).collect::<SqlResult<Vec<_>>>()?;
    let kept = |lexeme: &WordEntry| {
        lexeme.places.iter().filter(|place| weights.contains(&place.weight())).copied().collect::<Positions>()
    };
    of_vector(vector(&a[0])?.map_positions(kept).filter_entries(|lexeme| !lexeme.places.is_empty()))
}

fn from_array(words: &Array) -> SqlResult<Datum> {
    if words.items.iter().any(Datum::is_null) {
        return Err(SqlError::new("22004", "lexeme array may not contain nulls"));
    }
    let words = texts(words);
    if words.contains(&"") {
        return Err(SqlError::new("2200F", "lexeme array may not contain empty strings"));
    }
    let lexeme = |word: &str| WordEntry { word: word.into(), places: Positions::new() };
    of_vector(TsVector::from_entries(words.into_iter().map(lexeme).collect())?)
}

fn strings<'a>(words: impl IntoIterator<Item = &'a str>) -> Datum {
    Datum::array(Array::from_items(SqlType::TEXT, words.into_iter().map(Datum::text).collect()))
}

/// Returns the indexable part of a query, for `querytree`.
fn for_index(node: &QueryNode) -> Option<QueryNode> {
    match node {
        QueryNode::Not(_) => None,
        QueryNode::All(parts) => parts.iter().filter_map(for_index).reduce(QueryNode::all),
        QueryNode::Any(parts) => {
            let parts: Option<Vec<QueryNode>> = parts.iter().map(for_index).collect();
            parts?.into_iter().reduce(QueryNode::any)
        }
        QueryNode::Phrase(parts) => {
            let parts = parts.iter().filter_map(|(distance, part)| Some((*distance, for_index(part)?)));
            parts
                .reduce(|(first, left), (distance, right)| (first, QueryNode::phrase(left, distance, right)))
                .map(|of| of.1)
        }
        word @ QueryNode::Word(_) => Some(word.clone()),
    }
}

fn query_tree(query: &TsQuery) -> String {
    let Some(root) = &query.root else { return String::new() };
    let mut out = String::new();
    match for_index(root) {
        Some(root) => TsQuery { root: Some(root) }.write(&mut out),
        None => out.push('T'),
    }
    out
}

/// Implements `ts_rank` and `ts_rank_cd`, with optional leading weights and an optional trailing normalization flag.
fn ranked(a: &[Datum], by: fn(&[f32; 4], &TsVector, &TsQuery, i32) -> f32) -> SqlResult<Datum> {
    let bad = |code, message: &str| Err(SqlError::new(code, message));
    let (mut weights, rest) = match a {
        [Datum::Array(given), rest @ ..] => {
            let mut weights = DEFAULT_WEIGHTS;
            if given.dims.len() != 1 {
                return bad("2202E", "array of weight must be one-dimensional");
            }
            if given.items.len() < 4 {
                return bad("2202E", "array of weight is too short");
            }
            for (weight, given) in weights.iter_mut().zip(&given.items) {
                match given {
                    Datum::Float4(given) if *given < 0.0 => {}
                    Datum::Float4(given) => *weight = *given,
                    _ => return bad("22004", "array of weight must not contain nulls"),
                }
            }
            (weights, rest)
        }
        all => (DEFAULT_WEIGHTS, all),
    };
    if weights.iter().any(|weight| *weight > 1.0) {
        return bad(sqlstate::INVALID_PARAMETER_VALUE, "weight out of range");
    }
    // Avoid division by a zero weight.
    weights.iter_mut().for_each(|weight| *weight = weight.max(f32::MIN_POSITIVE));
    let divided = rest.get(2).and_then(Datum::as_i64).unwrap_or_default() as i32;
    Ok(Datum::Float4(by(&weights, vector(&rest[0])?, query(&rest[1])?, divided)))
}

fn shown(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (configuration, rest) = configured(cx, a)?;
    let options = rest.get(2).map(|options| Options::parse(text(options))).transpose()?;
    let options = options.unwrap_or_default();
    let wanted = query(&rest[1])?;
    let mark = |text: &str| headline(configuration, text, wanted, &options);
    match &rest[0] {
        Datum::Jsonb(json) => map_strings(json.root(), &mark).encode().map(Datum::Jsonb),
        json if cx.result.oid == SqlType::JSON.oid => {
            text_with_mapped_strings(text(json), &mark).map(Datum::text)
        }
        document => Ok(Datum::text(mark(text(document)))),
    }
}

/// Implements `ts_lexize`, which returns NULL for a word that the dictionary does not recognize.
fn lexize(dictionary: &Dictionary, word: &str) -> Datum {
    match dictionary.lexize(word) {
        Lexized::Unknown => Datum::Null,
        Lexized::StopWord => strings([]),
        Lexized::Lexeme(word) | Lexized::Filtered(word) => strings([&*word]),
    }
}

/// Declares each function with and without a leading `regconfig` argument.
macro_rules! configured {
    ($($name:literal [$($arg:ident),*] $result:ident $body:expr;)*) => {
        &[$(
            function!($name, [REGCONFIG, $($arg),*] -> $result, $body),
            function!(stable $name, [$($arg),*] -> $result, $body),
        )*]
    };
}

pub(super) static WITH_REGCONFIG: &[Function<ScalarBody>] = configured! {
    "to_tsvector" [TEXT] TSVECTOR to_vector;
    "to_tsvector" [JSON] TSVECTOR json_to_vector;
    "to_tsvector" [JSONB] TSVECTOR json_to_vector;
    "json_to_tsvector" [JSON, JSONB] TSVECTOR json_to_vector;
    "jsonb_to_tsvector" [JSONB, JSONB] TSVECTOR json_to_vector;
    "to_tsquery" [TEXT] TSQUERY |cx, a| read(cx, a, TsQuery::from_operator_syntax);
    "plainto_tsquery" [TEXT] TSQUERY |cx, a| read(cx, a, TsQuery::from_plain_text);
    "phraseto_tsquery" [TEXT] TSQUERY |cx, a| read(cx, a, TsQuery::from_phrase);
    "websearch_to_tsquery" [TEXT] TSQUERY |cx, a| read(cx, a, TsQuery::from_websearch);
    "ts_headline" [TEXT, TSQUERY] TEXT shown;
    "ts_headline" [TEXT, TSQUERY, TEXT] TEXT shown;
    "ts_headline" [JSON, TSQUERY] JSON shown;
    "ts_headline" [JSON, TSQUERY, TEXT] JSON shown;
    "ts_headline" [JSONB, TSQUERY] JSONB shown;
    "ts_headline" [JSONB, TSQUERY, TEXT] JSONB shown;
};

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("@@", [TSVECTOR, TSQUERY] -> BOOL, |_, a| matches(&a[0], &a[1])),
    function!("@@", [TSQUERY, TSVECTOR] -> BOOL, |_, a| matches(&a[1], &a[0])),
    function!("@@@", [TSVECTOR, TSQUERY] -> BOOL, |_, a| matches(&a[0], &a[1])),
    function!("@@@", [TSQUERY, TSVECTOR] -> BOOL, |_, a| matches(&a[1], &a[0])),
    function!(stable "@@", [TEXT, TSQUERY] -> BOOL, text_matches),
    function!(stable "@@", [TEXT, TEXT] -> BOOL, text_matches),
    function!("||", [TSVECTOR, TSVECTOR] -> TSVECTOR, |_, a| {
        of_vector(vector(&a[0])?.concat(vector(&a[1])?)?)
    }),
    function!("&&", [TSQUERY, TSQUERY] -> TSQUERY, |_, a| join(a, QueryNode::all)),
    function!("||", [TSQUERY, TSQUERY] -> TSQUERY, |_, a| join(a, QueryNode::any)),
    function!("!!", [TSQUERY] -> TSQUERY, |_, a| {
        let negated = query(&a[0])?.root.clone().map(|node| QueryNode::Not(Box::new(node)));
        of_query(TsQuery::new(negated)?)
    }),
    function!("<->", [TSQUERY, TSQUERY] -> TSQUERY, |_, a| phrase(a, 1)),
    function!("tsquery_phrase", [TSQUERY, TSQUERY] -> TSQUERY, |_, a| phrase(a, 1)),
    function!("tsquery_phrase", [TSQUERY, TSQUERY, INT4] -> TSQUERY, |_, a| {
        phrase(a, a[2].as_i64().unwrap_or_default())
    }),
    function!("@>", [TSQUERY, TSQUERY] -> BOOL, |_, a| Ok(contains(query(&a[0])?, query(&a[1])?))),
    function!("<@", [TSQUERY, TSQUERY] -> BOOL, |_, a| Ok(contains(query(&a[1])?, query(&a[0])?))),
    function!("length", [TSVECTOR] -> INT4, |_, a| Ok(Datum::Int4(vector(&a[0])?.entries().len() as i32))),
    function!("strip", [TSVECTOR] -> TSVECTOR, |_, a| of_vector(vector(&a[0])?.map_positions(|_| Positions::new()))),
    function!("setweight", [TSVECTOR, CHAR] -> TSVECTOR, |_, a| set_weight(a)),
    Function {
        args: &[SqlType::TSVECTOR, SqlType::CHAR, TEXTS],
        ..function!("setweight", [] -> TSVECTOR, |_, a| set_weight(a))
    },
    function!("ts_delete", [TSVECTOR, TEXT] -> TSVECTOR, |_, a| delete(a)),
    function!("ts_delete", [TSVECTOR, TEXT_ARRAY] -> TSVECTOR, |_, a| delete(a)),
    Function {
        args: &[SqlType::TSVECTOR, LETTERS],
        ..function!("ts_filter", [] -> TSVECTOR, |_, a| filter(a))
    },
    function!("array_to_tsvector", [TEXT_ARRAY] -> TSVECTOR, |_, a| from_array(array(&a[0])?)),
    function!("tsvector_to_array", [TSVECTOR] -> TEXT_ARRAY, |_, a| {
        Ok(strings(vector(&a[0])?.entries().iter().map(|lexeme| &*lexeme.word)))
    }),
    function!("ts_rewrite", [TSQUERY, TSQUERY, TSQUERY] -> TSQUERY, |_, a| {
        of_query(query(&a[0])?.rewritten(query(&a[1])?, query(&a[2])?)?)
    }),
    function!("_ts_sorted", [TSQUERY] -> TSQUERY, |_, a| of_query(query(&a[0])?.sorted()?)),
    function!("numnode", [TSQUERY] -> INT4, |_, a| {
        Ok(Datum::Int4(query(&a[0])?.root.as_ref().map_or(0, QueryNode::node_count) as i32))
    }),
    function!("querytree", [TSQUERY] -> TEXT, |_, a| Ok(Datum::text(query_tree(query(&a[0])?)))),
    function!("ts_lexize", [REGDICTIONARY, TEXT] -> TEXT_ARRAY, |cx, a| {
        Ok(lexize(&dictionary(cx, &a[0])?, text(&a[1])))
    }),
    function!(stable "get_current_ts_config", [] -> REGCONFIG, |cx, _| default_configuration(cx).map(Datum::Oid)),
    function!("ts_rank", [TSVECTOR, TSQUERY] -> FLOAT4, |_, a| ranked(a, rank)),
    function!("ts_rank", [TSVECTOR, TSQUERY, INT4] -> FLOAT4, |_, a| ranked(a, rank)),
    Function {
        args: &[REALS, SqlType::TSVECTOR, SqlType::TSQUERY],
        ..function!("ts_rank", [] -> FLOAT4, |_, a| ranked(a, rank))
    },
    Function {
        args: &[REALS, SqlType::TSVECTOR, SqlType::TSQUERY, SqlType::INT4],
        ..function!("ts_rank", [] -> FLOAT4, |_, a| ranked(a, rank))
    },
    function!("ts_rank_cd", [TSVECTOR, TSQUERY] -> FLOAT4, |_, a| ranked(a, rank_cover_density)),
    function!("ts_rank_cd", [TSVECTOR, TSQUERY, INT4] -> FLOAT4, |_, a| ranked(a, rank_cover_density)),
    Function {
        args: &[REALS, SqlType::TSVECTOR, SqlType::TSQUERY],
        ..function!("ts_rank_cd", [] -> FLOAT4, |_, a| ranked(a, rank_cover_density))
    },
    Function {
        args: &[REALS, SqlType::TSVECTOR, SqlType::TSQUERY, SqlType::INT4],
        ..function!("ts_rank_cd", [] -> FLOAT4, |_, a| ranked(a, rank_cover_density))
    },
];

/// Implements `unnest(tsvector)`: returns one row per lexeme.
fn lexemes(vector: &TsVector) -> Rows {
    let row = |lexeme: &WordEntry| {
        let places = || lexeme.places.iter();
        let list = |of: SqlType, items: Vec<Datum>| match items.is_empty() {
            true => Datum::Null,
            false => Datum::array(Array::from_items(of, items)),
        };
        let letter = |place: &LexemePosition| Datum::text(["D", "C", "B", "A"][usize::from(place.weight())]);
        Ok(vec![
            Datum::text(&*lexeme.word),
            list(SqlType::INT2, places().map(|place| Datum::Int2(place.position() as i16)).collect()),
            list(SqlType::TEXT, places().map(letter).collect()),
        ])
    };
    Box::new(vector.entries().iter().map(row).collect::<Vec<_>>().into_iter())
}

/// Rejects any text search parser other than `default`, the only one available.
fn only_default(parser: &Datum) -> SqlResult<()> {
    match parser {
        Datum::Oid(Configuration::PARSER) => Ok(()),
        Datum::Oid(oid) => Err(lookup_failed("parser", *oid)),
        name if matches!(text(name), "default" | "pg_catalog.default") => Ok(()),
        name => {
            let message = format!("text search parser \"{}\" does not exist", text(name));
            Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
        }
    }
}

/// Implements `ts_parse`.
fn parse(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    only_default(&a[0])?;
    let row = |token: Token<'_>| Ok(vec![Datum::Int4(token.kind as i32), Datum::text(token.text)]);
    Ok(Box::new(Tokens::new(text(&a[1])).map(row).collect::<Vec<_>>().into_iter()))
}

/// Implements `ts_token_type`.
fn token_types(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    only_default(&a[0])?;
    let row = |(kind, name, about): (TokenKind, &str, &str)| {
        Ok(vec![Datum::Int4(kind as i32), Datum::text(name), Datum::text(about)])
    };
    Ok(Box::new(TokenKind::ALL.into_iter().map(row)))
}

/// Implements `ts_debug`: returns each token with its dictionaries, and the answer of the first one that recognizes it.
fn debug(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let (configuration, rest) = configured(cx, a)?;
    let row = |token: Token<'_>| {
        sextant_resources::checkpoint();
        let (_, alias, description) = TokenKind::ALL[token.kind as usize - 1];
        let dictionaries = configuration.dictionaries(token.kind);
        let oids = dictionaries.iter().map(|(oid, _)| Datum::Oid(*oid)).collect();
        let mut answers = dictionaries.iter().map(|(oid, one)| (Datum::Oid(*oid), lexize(one, token.text)));
        let unrecognized =
            || (dictionaries.first().map_or(Datum::Null, |(oid, _)| Datum::Oid(*oid)), Datum::Null);
        let (first, lexemes) = answers.find(|(_, answer)| !answer.is_null()).unwrap_or_else(unrecognized);
        let oids = Datum::array(Array::from_items(SqlType::REGDICTIONARY, oids));
        Ok(vec![Datum::text(alias), Datum::text(description), Datum::text(token.text), oids, first, lexemes])
    };
    Ok(Box::new(Tokens::new(text(&rest[0])).map(row).collect::<Vec<_>>().into_iter()))
}

type Columns = &'static [(&'static str, SqlType)];

const TOKENS: Columns = &[("tokid", SqlType::INT4), ("token", SqlType::TEXT)];
const TOKEN_TYPES: Columns =
    &[("tokid", SqlType::INT4), ("alias", SqlType::TEXT), ("description", SqlType::TEXT)];
const DEBUGGED: Columns = &[
    ("alias", SqlType::TEXT),
    ("description", SqlType::TEXT),
    ("token", SqlType::TEXT),
    ("dictionaries", SqlType::from_oid_unchecked(3770)),
    ("dictionary", SqlType::REGDICTIONARY),
    ("lexemes", TEXTS),
];

pub(super) static ROWS: &[SetReturningFunction] = &[
    SetReturningFunction {
        columns: &[("lexeme", SqlType::TEXT), ("positions", SMALL_INTEGERS), ("weights", TEXTS)],
        ..one_column(function!("unnest", [TSVECTOR] -> RECORD, |_, a| Ok(lexemes(vector(&a[0])?))))
    },
    SetReturningFunction {
        columns: TOKENS,
        function: function!(stable "ts_parse", [TEXT, TEXT] -> RECORD, parse),
    },
    SetReturningFunction { columns: TOKENS, function: function!("ts_parse", [OID, TEXT] -> RECORD, parse) },
    SetReturningFunction {
        columns: TOKEN_TYPES,
        function: function!(stable "ts_token_type", [TEXT] -> RECORD, token_types),
    },
    SetReturningFunction {
        columns: TOKEN_TYPES,
        function: function!("ts_token_type", [OID] -> RECORD, token_types),
    },
    SetReturningFunction {
        columns: DEBUGGED,
        function: function!(stable "ts_debug", [REGCONFIG, TEXT] -> RECORD, debug),
    },
    SetReturningFunction {
        columns: DEBUGGED,
        function: function!(stable "ts_debug", [TEXT] -> RECORD, debug),
    },
];
