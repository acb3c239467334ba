//! Text output for jsonb.

use std::fmt::Write;

use super::{Json, Number, quote};

/// Appends the value on one line, with a space after each colon and comma.
pub(crate) fn write(json: Json<'_>, out: &mut String) {
    match json {
        Json::Array(items) => {
            out.push('[');
            for (n, item) in items.iter().enumerate() {
                if n > 0 {
                    out.push_str(", ");
                }
                write(item, out);
            }
            out.push(']');
        }
        Json::Object(members) => {
            out.push('{');
            for (n, (key, value)) in members.iter().enumerate() {
                if n > 0 {
                    out.push_str(", ");
                }
                quote(key, out);
                out.push_str(": ");
                write(value, out);
            }
            out.push('}');
        }
        scalar => write_scalar(scalar, out),
    }
}

fn write_scalar(json: Json<'_>, out: &mut String) {
    sextant_resources::checkpoint();
    match json {
        Json::Bool(b) => out.push_str(if b { "true" } else { "false" }),
        Json::Number(Number::Integer(n)) => out.push_str(itoa::Buffer::new().format(n)),
        // Writing to a String cannot fail.
        Json::Number(n) => drop(write!(out, "{}", n.numeric())),
        Json::String(text) => quote(text, out),
        _ => out.push_str("null"),
    }
}

/// Appends the value as jsonb_pretty() does: one item per line, starting at indentation `level`.
pub(crate) fn pretty(json: Json<'_>, level: usize, out: &mut String) {
    let line = |n: usize, level: usize, out: &mut String| {
        out.push_str(if n > 0 { ",\n" } else { "\n" });
        out.extend(std::iter::repeat_n("    ", level));
    };
    match json {
        Json::Array(items) => {
            out.push('[');
            for (n, item) in items.iter().enumerate() {
                line(n, level + 1, out);
                pretty(item, level + 1, out);
            }
            line(0, level, out);
            out.push(']');
        }
        Json::Object(members) => {
            out.push('{');
            for (n, (key, value)) in members.iter().enumerate() {
                line(n, level + 1, out);
                quote(key, out);
                out.push_str(": ");
                pretty(value, level + 1, out);
            }
            line(0, level, out);
            out.push('}');
        }
        scalar => write_scalar(scalar, out),
    }
}
