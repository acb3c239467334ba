//! The type `spheroid`: a name, a semi-major axis and an inverse flattening.

use bytes::BytesMut;
use sextant_spatial::Error;
use sextant_spatial::geodetic::Spheroid;

use crate::{DataType, FormatContext, SqlResult, SqlType};

const NAME_BYTES_MAX: usize = 19;

#[derive(Debug, PartialEq)]
pub(super) struct SpheroidValue {
    name: String,
    major_axis: f64,
    inverse_flattening: f64,
}

impl SpheroidValue {
    pub(super) fn spheroid(&self) -> SqlResult<Spheroid> {
        Ok(Spheroid::new(self.major_axis, self.inverse_flattening)?)
    }

    /// Parses `["name",axis,flattening]`, also with parentheses. Further fields, such as WKT's authority, are ignored.
    fn parse(text: &str) -> Option<SpheroidValue> {
        let (name, rest) = text.strip_prefix(['[', '('])?.strip_prefix('"')?.split_once('"')?;
        let mut numbers = rest
            .strip_prefix(',')?
            .split([',', ']', ')'])
            .map(|field| field.trim().parse::<f64>().ok().filter(|n| n.is_finite()));
        let value = SpheroidValue {
            name: name.to_owned(),
            major_axis: numbers.next()??,
            inverse_flattening: numbers.next()??,
        };
        (1..=NAME_BYTES_MAX).contains(&name.len()).then_some(value)
    }

    fn text(&self, number: fn(f64) -> f64) -> String {
        format!("SPHEROID(\"{}\",{},{})", self.name, number(self.major_axis), number(self.inverse_flattening))
    }
}

impl DataType for SpheroidValue {
    fn input(text: &str, _: SqlType) -> SqlResult<SpheroidValue> {
        let rest = text
            .strip_prefix("SPHEROID")
            .ok_or_else(|| Error::invalid("SPHEROID parser - doesn't start with SPHEROID"))?;
        Ok(SpheroidValue::parse(rest)
            .ok_or_else(|| Error::invalid("SPHEROID parser - couldnt parse the spheroid"))?)
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        // PostGIS prints 15 significant digits.
        out.push_str(&self.text(|number| format!("{number:.14e}").parse().unwrap_or(number)));
    }

    /// PostGIS has no binary format for this type. This one is the text with all digits.
    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<SpheroidValue> {
        SpheroidValue::input(str::from_utf8(bytes).unwrap_or_default(), ty)
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(self.text(|number| number).as_bytes());
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.text(|number| number).as_bytes());
    }

    fn sql_type(&self) -> SqlType {
        SqlType::SPHEROID
    }

    fn heap_bytes(&self) -> usize {
        size_of::<SpheroidValue>() + self.text(|number| number).len()
    }
}
