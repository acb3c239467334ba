//! Fuzzes XPath expressions, and the documents that they read. An input is an expression, which a zero byte and a
//! document may follow.

use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text};

use crate::builtin::call;

/// Nested predicates take time that is exponential in their number, which is no fault. These limits keep a case short.
const PREDICATES_MAX: usize = 4;
const DOCUMENT_BYTES_MAX: usize = 400;

const DOCUMENTS: [&str; 3] = [
    "<?xml version='1.0'?><shelf xmlns:m='urn:map' xml:lang='en-GB'><!--old--><chart id='1' m:scale='2.5'>Nord&amp;Ost</chart>\
     <m:chart id='2'>é<![CDATA[<7>]]><depth>12</depth></m:chart><?fold twice?></shelf>",
    "<!DOCTYPE log [<!ENTITY ship 'Tern'><!ENTITY mast '<mast/>'>]><log by='&ship;'>&ship;&mast;&#x41;</log>",
    "<a xmlns='urn:map'> <b xmlns=''>1</b><b>-2e1</b>\n</a>",
];

const PATHS: [&str; 14] = [
    "/*",
    "//chart[@id = 1]/text()",
    "//m:chart/depth/ancestor-or-self::*[last()]/@xml:lang",
    "(//node() | //@*)[position() mod 2 = 0][2]/..",
    "//m:*/preceding-sibling::comment() | //processing-instruction('fold')",
    "//depth/following::node() | //@id/preceding::* | descendant::*/following-sibling::*",
    "sum(//@id) div -count(.//*) * 1.5 - --.5",
    "//@id < //depth or //b >= '1' and not(//x != true())",
    "concat(name(/*), local-name(//@m:scale), namespace-uri(//m:*), \"'\")",
    "substring(normalize-space(/), round(1.5), ceiling(number('3')))",
    "translate(substring-after(string(), 'o'), 'ré', 'R')",
    "//*[lang('en')][starts-with(., 'N') or contains(., substring-before('é.', '.'))]",
    "boolean(string-length(self::node()) > floor(2.7)) = false()",
    "child::*/attribute::*/parent::*//text()",
];

fn evaluate(function: &str, path: &str, document: &str) -> SqlResult<Datum> {
    let namespaces = decode_text("{{m,urn:map}}", SqlType::TEXT_ARRAY, &FormatContext::default());
    call(function, &[Datum::text(path), Datum::text(document), namespaces.expect("an array")])
}

fn length(array: Datum) -> i64 {
    call("cardinality", &[array]).ok().and_then(|length| length.as_i64()).expect("an array")
}

/// Evaluates any expression on any document. `xpath`, `xpath_exists` and `count()` must agree, and neither parentheses nor
/// a union with itself may change a result.
pub fn fuzz_paths(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (path, document) = text.split_once('\0').unwrap_or((&text, DOCUMENTS[0]));
    if path.matches('[').count() > PREDICATES_MAX || document.len() > DOCUMENT_BYTES_MAX {
        return;
    }
    let (result, exists) = (evaluate("xpath", path, document), evaluate("xpath_exists", path, document));
    assert_eq!(result.is_ok(), exists.is_ok(), "{text:?}");
    let (Ok(result), Ok(exists)) = (result, exists) else { return };
    let count = length(result.clone());
    assert_eq!(exists.is_true(), count > 0, "{text:?}");
    // These forms fail for a result that is no node set, and for the deepest expressions.
    for form in [format!("({path})"), format!("({path}) | ({path})")] {
        if let Ok(again) = evaluate("xpath", &form, document) {
            assert_eq!(again, result, "{form:?} on {document:?}");
        }
    }
    if let Ok(counted) = evaluate("xpath", &format!("/self::node()[count({path}) = {count}]"), document) {
        assert_eq!(length(counted), 1, "{text:?}");
    }
}

/// Returns every expression alone and with every document.
#[must_use]
pub fn seeds() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for path in PATHS {
        seeds.push(path.into());
        for document in DOCUMENTS {
            assert_eq!(evaluate("xpath", path, document).err(), None, "{path} on {document}");
            seeds.push(format!("{path}\0{document}").into());
        }
    }
    seeds
}
