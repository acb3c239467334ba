//! Text input and output for the geometric types.

use super::{Point, Shape, measures, same};
use crate::float_output::write_float8;
use crate::text::parse_float8;
use crate::{FormatContext, SqlError, SqlResult, SqlType, oids, sqlstate};

/// A cursor over the unparsed rest of a geometric literal.
struct ShapeParser<'t> {
    rest: &'t str,
    ty: SqlType,
    all: &'t str,
}

impl<'t> ShapeParser<'t> {
    fn new(text: &'t str, ty: SqlType) -> ShapeParser<'t> {
        ShapeParser { rest: text.trim_ascii_start(), ty, all: text }
    }

    fn bad(&self) -> SqlError {
        SqlError::invalid_text(self.ty.name(), self.all)
    }

    /// Consumes the character `sign` and any following whitespace, if it comes next.
    fn takes(&mut self, sign: char) -> bool {
        match self.rest.strip_prefix(sign) {
            Some(rest) => {
                self.rest = rest.trim_ascii_start();
                true
            }
            None => false,
        }
    }

    fn need(&mut self, sign: char) -> SqlResult<()> {
        if self.takes(sign) { Ok(()) } else { Err(self.bad()) }
    }

    fn number(&mut self) -> SqlResult<f64> {
        let is_end = |c: char| c.is_ascii_whitespace() || "(,)[]{}<>".contains(c);
        let (number, rest) = self.rest.split_at(self.rest.find(is_end).unwrap_or(self.rest.len()));
        self.rest = rest.trim_ascii_start();
        parse_float8(number).map_err(|error| match error.sqlstate {
            sqlstate::INVALID_TEXT => self.bad(),
            _ => error,
        })
    }

    fn point(&mut self) -> SqlResult<Point> {
        sextant_resources::checkpoint();
        let has_paren = self.takes('(');
        let x = self.number()?;
        self.need(',')?;
        let y = self.number()?;
        if has_paren {
            self.need(')')?;
        }
        Ok(Point::new(x, y))
    }

    /// Parses `count` points. Also returns whether they were in square brackets, which mark an open path.
    fn points(&mut self, count: usize, may_be_open: bool) -> SqlResult<(Vec<Point>, bool)> {
        let is_open = self.rest.starts_with('[');
        let mut depth = 0;
        if is_open {
            if !may_be_open {
                return Err(self.bad());
            }
            self.takes('[');
            depth = 1;
        } else if let Some(inner) = self.rest.strip_prefix('(') {
            // The parenthesis encloses the whole list rather than just the first point.
            if inner.trim_ascii_start().starts_with('(') || !inner.contains('(') {
                self.takes('(');
                depth = 1;
            }
        }
        let mut points = Vec::with_capacity(count.min(1024));
        for _ in 0..count {
            points.push(self.point()?);
            self.takes(',');
        }
        if depth == 1 && !(self.takes(')') || (is_open && self.takes(']'))) {
            return Err(self.bad());
        }
        Ok((points, is_open))
    }

    fn end(&self) -> SqlResult<()> {
        if self.rest.is_empty() { Ok(()) } else { Err(self.bad()) }
    }

    fn two(&mut self, may_be_open: bool) -> SqlResult<[Point; 2]> {
        let (points, _) = self.points(2, may_be_open)?;
        <[Point; 2]>::try_from(points).map_err(|_| self.bad())
    }
}

impl Shape {
    /// Parses a literal of the geometric type `ty`.
    ///
    /// # Errors
    /// 22P02 for invalid input.
    pub fn parse(text: &str, ty: SqlType) -> SqlResult<Shape> {
        let mut rest = ShapeParser::new(text, ty);
        let commas = text.bytes().filter(|b| *b == b',').count();
        let shape = match ty.oid {
            oids::POINT => Shape::Point(rest.point()?),
            oids::LSEG => Shape::Segment(rest.two(true)?),
            oids::BOX => {
                let [a, b] = rest.two(false)?;
                Shape::box_from_corners(a, b)
            }
            oids::LINE => line(&mut rest)?,
            oids::CIRCLE => circle(&mut rest)?,
            // A list of n points has 2n - 1 commas, so an even count is invalid.
            _ if commas % 2 == 0 => return Err(rest.bad()),
            oids::POLYGON => Shape::Polygon(rest.points(commas.div_ceil(2), false)?.0),
            _ => {
                let (points, is_open) = rest.points(commas.div_ceil(2), true)?;
                Shape::Path(points, !is_open)
            }
        };
        rest.end()?;
        Ok(shape)
    }

    /// Appends the text form of the shape.
    pub fn write(&self, f: &FormatContext<'_>, out: &mut String) {
        let (open, close) = match self {
            Shape::Line(_) => ("{", "}"),
            Shape::Circle(..) => ("<", ">"),
            Shape::Point(_) | Shape::Box(_) => ("", ""),
            Shape::Segment(_) | Shape::Path(_, false) => ("[", "]"),
            Shape::Path(_, true) | Shape::Polygon(_) => ("(", ")"),
        };
        let number = |before: &str, n: f64, out: &mut String| {
            out.push_str(before);
            write_float8(n, f.styles.float_digits, out);
        };
        out.push_str(open);
        for (n, point) in self.points().iter().enumerate() {
            number(if n == 0 { "(" } else { ",(" }, point.x, out);
            number(",", point.y, out);
            out.push(')');
        }
        match self {
            Shape::Line(all) => {
                ["", ",", ","].into_iter().zip(all).for_each(|(before, n)| number(before, *n, out))
            }
            Shape::Circle(_, radius) => number(",", *radius, out),
            _ => {}
        }
        out.push_str(close);
    }
}

fn line(rest: &mut ShapeParser<'_>) -> SqlResult<Shape> {
    let invalid = |why: &str| {
        let message = format!("invalid line specification: {why}");
        Err(SqlError::new(sqlstate::INVALID_TEXT, message))
    };
    if rest.takes('{') {
        let a = rest.number()?;
        rest.need(',')?;
        let b = rest.number()?;
        rest.need(',')?;
        let c = rest.number()?;
        rest.need('}')?;
        if same(a, 0.0) && same(b, 0.0) {
            return invalid("A and B cannot both be zero");
        }
        return Ok(Shape::Line([a, b, c]));
    }
    let [a, b] = rest.two(true)?;
    if a.approx_eq(b) {
        return invalid("must be two distinct points");
    }
    Ok(measures::line_through(a, measures::slope(a, b)))
}

fn circle(rest: &mut ShapeParser<'_>) -> SqlResult<Shape> {
    let angled = rest.takes('<');
    let nested =
        |text: &str| text.strip_prefix('(').is_some_and(|inner| inner.trim_ascii_start().starts_with('('));
    let in_parens = !angled && nested(rest.rest) && rest.takes('(');
    let center = rest.point()?;
    rest.takes(',');
    let radius = rest.number()?;
    if radius < 0.0 || (angled && !rest.takes('>')) || (in_parens && !rest.takes(')')) {
        return Err(rest.bad());
    }
    Ok(Shape::Circle(center, radius))
}
