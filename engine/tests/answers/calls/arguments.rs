//! Expands a signature such as `left(null::text, null::int4)` into calls with the values of `arguments.txt`.

use std::collections::HashMap;

use crate::prng::Prng;

const PLACEHOLDER: &str = "null::";
/// A signature with more combinations than this gets as many random ones.
const CALLS_MAX: usize = 300;

pub(super) struct Arguments(HashMap<String, Vec<String>>);

impl Arguments {
    pub(super) fn parse(text: &str) -> Arguments {
        let mut values = HashMap::<String, Vec<String>>::new();
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (types, texts) = line.split_once(": ").expect("a line has types and values");
            for name in types.split(' ') {
                let literals =
                    texts.split(" | ").map(|text| format!("'{}'::{name}", text.replace("<empty>", "")));
                values.entry(name.to_owned()).or_default().extend(literals);
            }
        }
        Arguments(values)
    }

    fn values(&self, name: &str) -> Vec<String> {
        let mut values = self.0.get(name.trim_matches('"')).or(self.0.get(name)).cloned().unwrap_or_default();
        if let Some([first, .., last]) =
            name.strip_prefix('_').and_then(|name| self.0.get(name)).map(Vec::as_slice)
        {
            values.extend([
                format!("'{{}}'::{name}"),
                format!("'{{NULL}}'::{name}"),
                format!("array[{first}]"),
                format!("array[{last}, {first}]"),
                format!("array[{first}, null, {last}, {first}]"),
                format!("array[[{first}, {last}], [{last}, {first}]]"),
                format!("array_fill({first}, '{{2}}', '{{-5}}')"),
            ]);
        }
        values.push(format!("{PLACEHOLDER}{name}"));
        values
    }

    /// Returns the calls of a signature. Those of a variadic function also pass their last argument as an array.
    pub(super) fn calls(&self, signature: &str, is_variadic: bool) -> Vec<String> {
        let mut calls = self.expand(signature);
        if is_variadic && let Some((before, last)) = signature.rsplit_once(PLACEHOLDER) {
            calls.extend(self.expand(&format!("{before}variadic {PLACEHOLDER}_{last}")));
        }
        calls
    }

    fn expand(&self, signature: &str) -> Vec<String> {
        let mut pieces = signature.split(PLACEHOLDER);
        let start = pieces.next().unwrap_or_default();
        // Each parameter has its values, and the text that follows it.
        let parameters: Vec<(Vec<String>, &str)> = pieces
            .map(|piece| {
                let end = piece.find([',', ')', ' ', ':']).unwrap_or(piece.len());
                (self.values(&piece[..end]), &piece[end..])
            })
            .collect();
        let combinations = parameters.iter().fold(1, |all, (values, _)| values.len().saturating_mul(all));
        let mut random = Prng(u64::from(crc32c::crc32c(signature.as_bytes())) | 1 << 40);
        let call = |n: usize| {
            let mut n = if combinations > CALLS_MAX { random.below(combinations) } else { n };
            let mut call = start.to_owned();
            for (values, after) in &parameters {
                call.extend([&values[n % values.len()], *after]);
                n /= values.len();
            }
            call
        };
        (0..combinations.min(CALLS_MAX)).map(call).collect()
    }
}
