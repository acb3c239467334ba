//! The template patterns for date/time formatting, such as `YYYY`, `Month` and `HH24`.

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;

use super::{Node, TemplateCache, cached};
use crate::Text;

/// The date/time field that a template pattern denotes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DateTimeField {
    /// The era indicator AD or BC, with or without periods.
    Era {
        dots: bool,
    },
    Meridiem {
        dots: bool,
    },
    Century,
    /// The last `digits` digits of the year.
    Year {
        digits: u8,
    },
    /// `Y,YYY`: the year with a thousands comma, such as `2,024`.
    YearWithComma,
    IsoYear {
        digits: u8,
    },
    MonthName,
    MonthShort,
    Month,
    MonthRoman,
    Quarter,
    /// `WW`: the week of the year, counted from January 1.
    Week,
    IsoWeek,
    WeekOfMonth,
    DayName,
    DayShort,
    Day,
    DayOfYear,
    IsoDayOfYear,
    DayOfWeek,
    IsoDayOfWeek,
    Julian,
    Hour24,
    Hour12,
    Minute,
    Second,
    SecondOfDay,
    Milliseconds,
    Microseconds,
    /// `FF1` to `FF6`: fractional seconds with the given number of digits.
    Fraction {
        digits: u8,
    },
    Zone,
    ZoneHour,
    ZoneMinute,
    Offset,
    /// `FX`: fixed format, in which the rest of the input must match the template's widths exactly.
    Fixed,
}

/// The capitalization of a template pattern, which determines that of the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Case {
    Upper,
    Title,
    Lower,
}

/// A template pattern with its modifiers.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Field {
    pub(super) part: DateTimeField,
    /// The pattern as it is spelled in the template.
    pub(super) name: Text,
    pub(super) case: Case,
    /// The `FM` (fill mode) prefix, which suppresses padding spaces and leading zeros.
    pub(super) fill_mode: bool,
    /// The `TM` (translation mode) prefix. The session language is always English.
    pub(super) translation_mode: bool,
    /// The ordinal suffix: `Some(true)` for `TH`, `Some(false)` for `th`.
    pub(super) ordinal: Option<bool>,
}

/// The template patterns. A name is listed before any shorter name that is a prefix of it, so that the longest match wins.
const NAMES: &[(&str, DateTimeField)] = &[
    ("A.D.", DateTimeField::Era { dots: true }),
    ("B.C.", DateTimeField::Era { dots: true }),
    ("AD", DateTimeField::Era { dots: false }),
    ("BC", DateTimeField::Era { dots: false }),
    ("A.M.", DateTimeField::Meridiem { dots: true }),
    ("P.M.", DateTimeField::Meridiem { dots: true }),
    ("AM", DateTimeField::Meridiem { dots: false }),
    ("PM", DateTimeField::Meridiem { dots: false }),
    ("CC", DateTimeField::Century),
    ("DAY", DateTimeField::DayName),
    ("DDD", DateTimeField::DayOfYear),
    ("DD", DateTimeField::Day),
    ("DY", DateTimeField::DayShort),
    ("D", DateTimeField::DayOfWeek),
    ("FF1", DateTimeField::Fraction { digits: 1 }),
    ("FF2", DateTimeField::Fraction { digits: 2 }),
    ("FF3", DateTimeField::Fraction { digits: 3 }),
    ("FF4", DateTimeField::Fraction { digits: 4 }),
    ("FF5", DateTimeField::Fraction { digits: 5 }),
    ("FF6", DateTimeField::Fraction { digits: 6 }),
    ("FX", DateTimeField::Fixed),
    ("HH24", DateTimeField::Hour24),
    ("HH12", DateTimeField::Hour12),
    ("HH", DateTimeField::Hour12),
    ("IDDD", DateTimeField::IsoDayOfYear),
    ("ID", DateTimeField::IsoDayOfWeek),
    ("IW", DateTimeField::IsoWeek),
    ("IYYY", DateTimeField::IsoYear { digits: 4 }),
    ("IYY", DateTimeField::IsoYear { digits: 3 }),
    ("IY", DateTimeField::IsoYear { digits: 2 }),
    ("I", DateTimeField::IsoYear { digits: 1 }),
    ("J", DateTimeField::Julian),
    ("MI", DateTimeField::Minute),
    ("MM", DateTimeField::Month),
    ("MONTH", DateTimeField::MonthName),
    ("MON", DateTimeField::MonthShort),
    ("MS", DateTimeField::Milliseconds),
    ("OF", DateTimeField::Offset),
    ("Q", DateTimeField::Quarter),
    ("RM", DateTimeField::MonthRoman),
    ("SSSSS", DateTimeField::SecondOfDay),
    ("SSSS", DateTimeField::SecondOfDay),
    ("SS", DateTimeField::Second),
    ("TZH", DateTimeField::ZoneHour),
    ("TZM", DateTimeField::ZoneMinute),
    ("TZ", DateTimeField::Zone),
    ("US", DateTimeField::Microseconds),
    ("WW", DateTimeField::Week),
    ("W", DateTimeField::WeekOfMonth),
    ("Y,YYY", DateTimeField::YearWithComma),
    ("YYYY", DateTimeField::Year { digits: 4 }),
    ("YYY", DateTimeField::Year { digits: 3 }),
    ("YY", DateTimeField::Year { digits: 2 }),
    ("Y", DateTimeField::Year { digits: 1 }),
];

impl DateTimeField {
    /// Whether the field is a day or month name, which may be capitalized as in `Monday`.
    fn is_name(self) -> bool {
        matches!(
            self,
            DateTimeField::DayName
                | DateTimeField::DayShort
                | DateTimeField::MonthName
                | DateTimeField::MonthShort
        )
    }

    /// Whether the field's input starts with a digit.
    pub(super) fn is_number(self) -> bool {
        let words = matches!(
            self,
            DateTimeField::Era { .. }
                | DateTimeField::Meridiem { .. }
                | DateTimeField::MonthRoman
                | DateTimeField::Fixed
                | DateTimeField::Offset
        );
        !words && !self.is_name() && !matches!(self, DateTimeField::Zone | DateTimeField::ZoneHour)
    }

    /// Whether the field belongs to the ISO 8601 week-numbering calendar.
    pub(super) fn is_iso(self) -> bool {
        matches!(
            self,
            DateTimeField::IsoYear { .. }
                | DateTimeField::IsoWeek
                | DateTimeField::IsoDayOfYear
                | DateTimeField::IsoDayOfWeek
        )
    }

    /// Whether the field belongs to the Gregorian calendar, and so cannot be mixed with ISO week fields.
    pub(super) fn is_gregorian(self) -> bool {
        let year = matches!(
            self,
            DateTimeField::Year { .. } | DateTimeField::YearWithComma | DateTimeField::Century
        );
        let month = matches!(
            self,
            DateTimeField::Month
                | DateTimeField::MonthName
                | DateTimeField::MonthShort
                | DateTimeField::MonthRoman
        );
        let week = matches!(self, DateTimeField::Week | DateTimeField::WeekOfMonth);
        year || month
            || week
            || matches!(self, DateTimeField::Day | DateTimeField::DayOfYear | DateTimeField::DayOfWeek)
    }
}

/// Returns the capitalization with which `text` starts with the pattern `name`, or `None` if it does not.
fn case_of(text: &str, name: &str, part: DateTimeField) -> Option<Case> {
    let head = text.get(..name.len()).filter(|head| head.eq_ignore_ascii_case(name))?;
    if head == name {
        return Some(Case::Upper);
    }
    if head == name.to_ascii_lowercase() {
        return Some(Case::Lower);
    }
    let title = part.is_name() && head[..1] == name[..1] && head[1..] == name[1..].to_ascii_lowercase();
    title.then_some(Case::Title)
}

fn keyword(text: &str) -> Option<(Field, usize)> {
    let has = |text: &str, upper: &str, lower: &str| text.starts_with(upper) || text.starts_with(lower);
    let (unfilled, local) = (has(text, "FM", "fm"), has(text, "TM", "tm"));
    let start = if unfilled || local { 2 } else { 0 };
    let text = &text[start..];
    let named = |(name, part): &(&str, DateTimeField)| {
        case_of(text, name, *part).map(|case| (name.len(), *part, case))
    };
    let first = text.bytes().next().filter(u8::is_ascii_alphabetic)?.to_ascii_uppercase();
    let (len, part, case) = NAMES.iter().filter(|(name, _)| name.as_bytes()[0] == first).find_map(named)?;
    let behind = &text[len..];
    let ordinal = match has(behind, "TH", "th") {
        true => Some(behind.starts_with('T')),
        false => None,
    };
    let suffix = if ordinal.is_some() || has(behind, "SP", "SP") { 2 } else { 0 };
    let field = Field {
        part,
        name: Text::from(&text[..len]),
        case,
        fill_mode: unfilled,
        translation_mode: local,
        ordinal,
    };
    Some((field, start + len + suffix))
}

/// A parsed date/time template.
pub(super) type Template = Rc<[Node<Field>]>;

thread_local! {
    static TEMPLATES: TemplateCache<Template> = const { RefCell::new(Vec::new()) };
}

/// Parses a date/time template into nodes, or returns them from the thread's cache.
pub(super) fn read(pattern: &str) -> Template {
    let parse = || Ok::<Template, Infallible>(super::read(pattern, keyword).into());
    let Ok(template) = cached(&TEMPLATES, pattern, parse);
    template
}
