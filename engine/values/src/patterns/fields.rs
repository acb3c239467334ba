//! The template patterns for date/time formatting, such as `YYYY`, `Month` and `HH24`.

use super::Node;

/// The date/time field that a template pattern denotes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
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
    pub(super) part: Part,
    /// The pattern as it is spelled in the template.
    pub(super) name: String,
    pub(super) case: Case,
    /// The `FM` (fill mode) prefix, which suppresses padding spaces and leading zeros.
    pub(super) unfilled: bool,
    /// The `TM` (translation mode) prefix. The session language is always English.
    pub(super) local: bool,
    /// The ordinal suffix: `Some(true)` for `TH`, `Some(false)` for `th`.
    pub(super) ordinal: Option<bool>,
}

/// The template patterns. Each name precedes its own prefixes, so that the longest match wins.
const NAMES: &[(&str, Part)] = &[
    ("A.D.", Part::Era { dots: true }),
    ("B.C.", Part::Era { dots: true }),
    ("AD", Part::Era { dots: false }),
    ("BC", Part::Era { dots: false }),
    ("A.M.", Part::Meridiem { dots: true }),
    ("P.M.", Part::Meridiem { dots: true }),
    ("AM", Part::Meridiem { dots: false }),
    ("PM", Part::Meridiem { dots: false }),
    ("CC", Part::Century),
    ("DAY", Part::DayName),
    ("DDD", Part::DayOfYear),
    ("DD", Part::Day),
    ("DY", Part::DayShort),
    ("D", Part::DayOfWeek),
    ("FF1", Part::Fraction { digits: 1 }),
    ("FF2", Part::Fraction { digits: 2 }),
    ("FF3", Part::Fraction { digits: 3 }),
    ("FF4", Part::Fraction { digits: 4 }),
    ("FF5", Part::Fraction { digits: 5 }),
    ("FF6", Part::Fraction { digits: 6 }),
    ("FX", Part::Fixed),
    ("HH24", Part::Hour24),
    ("HH12", Part::Hour12),
    ("HH", Part::Hour12),
    ("IDDD", Part::IsoDayOfYear),
    ("ID", Part::IsoDayOfWeek),
    ("IW", Part::IsoWeek),
    ("IYYY", Part::IsoYear { digits: 4 }),
    ("IYY", Part::IsoYear { digits: 3 }),
    ("IY", Part::IsoYear { digits: 2 }),
    ("I", Part::IsoYear { digits: 1 }),
    ("J", Part::Julian),
    ("MI", Part::Minute),
    ("MM", Part::Month),
    ("MONTH", Part::MonthName),
    ("MON", Part::MonthShort),
    ("MS", Part::Milliseconds),
    ("OF", Part::Offset),
    ("Q", Part::Quarter),
    ("RM", Part::MonthRoman),
    ("SSSSS", Part::SecondOfDay),
    ("SSSS", Part::SecondOfDay),
    ("SS", Part::Second),
    ("TZH", Part::ZoneHour),
    ("TZM", Part::ZoneMinute),
    ("TZ", Part::Zone),
    ("US", Part::Microseconds),
    ("WW", Part::Week),
    ("W", Part::WeekOfMonth),
    ("Y,YYY", Part::YearWithComma),
    ("YYYY", Part::Year { digits: 4 }),
    ("YYY", Part::Year { digits: 3 }),
    ("YY", Part::Year { digits: 2 }),
    ("Y", Part::Year { digits: 1 }),
];

impl Part {
    /// Whether the field is a day or month name, which may be capitalized as in `Monday`.
    fn is_name(self) -> bool {
        matches!(self, Part::DayName | Part::DayShort | Part::MonthName | Part::MonthShort)
    }

    /// Whether the field's input starts with a digit.
    pub(super) fn is_number(self) -> bool {
        let words = matches!(
            self,
            Part::Era { .. } | Part::Meridiem { .. } | Part::MonthRoman | Part::Fixed | Part::Offset
        );
        !words && !self.is_name() && !matches!(self, Part::Zone | Part::ZoneHour)
    }

    /// Whether the field belongs to the ISO 8601 week-numbering calendar.
    pub(super) fn is_iso(self) -> bool {
        matches!(self, Part::IsoYear { .. } | Part::IsoWeek | Part::IsoDayOfYear | Part::IsoDayOfWeek)
    }

    /// Whether the field belongs to the Gregorian calendar, and so cannot be mixed with ISO week fields.
    pub(super) fn is_gregorian(self) -> bool {
        let year = matches!(self, Part::Year { .. } | Part::YearWithComma | Part::Century);
        let month = matches!(self, Part::Month | Part::MonthName | Part::MonthShort | Part::MonthRoman);
        let week = matches!(self, Part::Week | Part::WeekOfMonth);
        year || month || week || matches!(self, Part::Day | Part::DayOfYear | Part::DayOfWeek)
    }
}

/// Returns the capitalization with which `text` starts with the pattern `name`, or `None` if it does not.
fn case_of(text: &str, name: &str, part: Part) -> Option<Case> {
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
    let named =
        |(name, part): &(&str, Part)| case_of(text, name, *part).map(|case| (name.len(), *part, case));
    let (len, part, case) = NAMES.iter().find_map(named)?;
    let behind = &text[len..];
    let ordinal = match has(behind, "TH", "th") {
        true => Some(behind.starts_with('T')),
        false => None,
    };
    let suffix = if ordinal.is_some() || has(behind, "SP", "SP") { 2 } else { 0 };
    let field = Field { part, name: text[..len].to_owned(), case, unfilled, local, ordinal };
    Some((field, start + len + suffix))
}

/// Parses a date/time template into nodes.
pub(super) fn read(pattern: &str) -> Vec<Node<Field>> {
    super::read(pattern, keyword)
}
