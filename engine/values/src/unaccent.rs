//! The rules of the `unaccent` extension. As in PostgreSQL 15, they follow Unicode's decompositions for Latin and Greek letters, and
//! CLDR's transliteration to ASCII for other Latin letters and for symbols.

use foldhash::HashMap;
use sextant_resources::Lazy;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// The OID of the `unaccent` dictionary.
pub const UNACCENT_DICTIONARY: u32 = 6195;

/// The ranges of code points that are replaced by their compatibility decompositions without marks.
#[rustfmt::skip]
const DECOMPOSED: &[(u32, u32)] = &[
    (0xbc, 0x1e1), (0x1e6, 0x1ed), (0x1f0, 0x1fb), (0x200, 0x233), (0x300, 0x362), (0x386, 0x386),
    (0x388, 0x3ce), (0x401, 0x401), (0x451, 0x451), (0x1e00, 0x1e99), (0x1ea0, 0x1f70), (0x1f72, 0x1f72),
    (0x1f74, 0x1f74), (0x1f76, 0x1f76), (0x1f78, 0x1f78), (0x1f7a, 0x1f7a), (0x1f7c, 0x1f7c),
    (0x1f80, 0x1fba), (0x1fbc, 0x1fbc), (0x1fc2, 0x1fc8), (0x1fca, 0x1fca), (0x1fcc, 0x1fcc),
    (0x1fd0, 0x1fd2), (0x1fd6, 0x1fda), (0x1fe0, 0x1fe2), (0x1fe4, 0x1fea), (0x1fec, 0x1fec),
    (0x1ff2, 0x1ff8), (0x1ffa, 0x1ffa), (0x1ffc, 0x1ffc), (0x2024, 0x2026), (0x203c, 0x203c),
    (0x2044, 0x2049), (0x20dd, 0x20e0), (0x20e2, 0x20e4), (0x2100, 0x2106), (0x2109, 0x210e),
    (0x2110, 0x211d), (0x2121, 0x2121), (0x2124, 0x2124), (0x2128, 0x2128), (0x212c, 0x2134),
    (0x2139, 0x213b), (0x2145, 0x2189), (0x2215, 0x2215), (0x2474, 0x24b5), (0x2a74, 0x2a76),
    (0x3371, 0x3377), (0x337a, 0x337a), (0x3380, 0x3381), (0x3383, 0x338b), (0x338e, 0x3394),
    (0x3399, 0x339a), (0x339c, 0x339e), (0x33a7, 0x33a7), (0x33a9, 0x33ae), (0x33b0, 0x33b1),
    (0x33b3, 0x33b5), (0x33b7, 0x33bb), (0x33bd, 0x33bf), (0x33c2, 0x33df), (0xfb00, 0xfb06),
    (0xfe10, 0xfe16), (0xfe19, 0xfe19), (0xfe30, 0xfe30), (0xfe35, 0xfe38), (0xfe47, 0xfe48),
    (0xfe50, 0xfe6b), (0xff01, 0xff5e), (0x1f100, 0x1f129),
];

/// Replacements, each with the characters for which no decomposition yields it.
#[rustfmt::skip]
const TRANSLITERATED: &[(&str, &str)] = &[
    ("!", "¡"), ("\"", "ʺ“”‟″〝〞"), ("'", "ʹʻʼʽˈ‘’‛′"), ("'n", "ŉ"), ("((", "⦅｟"), ("(C)", "©"),
    ("(P)", "℗"), ("(R)", "®"), ("))", "⦆｠"), ("*", "×⁎"), ("+", "˖"), ("+/-", "±"), (",", "‚、︑﹑､"),
    (",,", "„"), ("-", "\u{ad}˗‐‑‒–—―−︱︲﹘"), ("->", "￫"), (".", "。︒｡"), ("/", "÷"), ("0", "〇"),
    (":", "ː"), ("<", "˂‹〈︿"), ("<-", "￩"), ("<<", "«≪《︽"), (">", "˃›〉﹀"), (">>", "»≫》︾"), ("?", "¿"),
    ("A", "Ⱥᴀ"), ("AA", "Ꜳ"), ("AE", "Æᴁ"), ("AO", "Ꜵ"), ("AU", "Ꜷ"), ("AV", "ꜸꜺ"), ("AY", "Ꜽ"),
    ("B", "ƁƂɃʙᴃ"), ("C", "ƇȻᴄꞒ"), ("CE", "₠"), ("Cr", "₢"), ("D", "ÐĐƉƊƋᴅᴆꝹ"), ("E", "ƐɆᴇ"),
    ("F", "ƑꜰꝻ"), ("Fr.", "₣"), ("G", "ƓǤɢʛꞠ"), ("H", "ĦʜⱧꞪ"), ("I", "ƖƗɪᵻ"), ("J", "Ɉᴊ"),
    ("K", "ƘᴋⱩꝀꝂꝄꞢ"), ("L", "ĿŁȽʟᴌⱠⱢꝆꝈ"), ("L.", "₤"), ("LL", "Ỻ"), ("M", "ᴍⱮ"), ("N", "ŊƝɴꞐꞤ"),
    ("O", "ØᴏꝊꝌ"), ("OE", "Œɶ"), ("OI", "Ƣ"), ("OO", "Ꝏ"), ("P", "Ƥᴘ℘ⱣꝐꝒꝔ"), ("Pts", "₧"), ("Q", "ꝖꝘ"),
    ("R", "ɌʀⱤꝶꞦ"), ("Rs", "₹"), ("Rx", "℞"), ("S", "ⱾꜱꞨ"), ("SS", "ẞ"), ("T", "ŦƬƮȾᴛꞆ"), ("TH", "ÞꝤꝦ"),
    ("TL", "₺"), ("U", "Ʉᴜᵾ"), ("V", "ƲᴠỼꝞ"), ("VY", "Ꝡ"), ("W", "ᴡⱲ"), ("Y", "ƳɎʏỾ"), ("Z", "ƵȤᴢⱫⱿ"),
    ("[", "⁅〔〘〚︹﹝"), ("\\", "∖"), ("]", "⁆〕〙〛︺﹞"), ("^", "˄ˆ"), ("`", "ˋ"), ("a", "ᶏẚⱥ"), ("aa", "ꜳ"),
    ("ae", "æ"), ("ao", "ꜵ"), ("au", "ꜷ"), ("av", "ꜹꜻ"), ("ay", "ꜽ"), ("b", "ƀƃɓᵬᶀ"), ("c", "ƈȼɕꞓ"),
    ("d", "ðđƌȡɖɗᵭᶁᶑꝱꝺ"), ("db", "ȸ"), ("dz", "ʣʥ"), ("e", "ɇɛᶒᶓⱸ"), ("f", "ƒᵮᶂꝼ"), ("g", "ǥɠɡᶃꞡ"),
    ("h", "ħɦɧⱨ"), ("hv", "ƕ"), ("i", "ıɨᶖ"), ("j", "ȷɉɟʝ"), ("k", "ƙᶄⱪꝁꝃꝅꞣ"), ("l", "ŀłƚȴɫɬɭᶅⱡꝇꝉꝲ"),
    ("ll", "ỻ"), ("ls", "ʪ"), ("lz", "ʫ"), ("m", "ɱᵯᶆꝳ"), ("n", "ŋƞȵɲɳᵰᶇꝴꞑꞥ"), ("o", "øⱺꝋꝍ"), ("oe", "œ"),
    ("oi", "ƣ"), ("oo", "ꝏ"), ("p", "ƥᵱᵽᶈꝑꝓꝕ"), ("pH", "㏗"), ("q", "ĸʠꝗꝙ"), ("qp", "ȹ"),
    ("r", "ɍɼɽɾᵲᵳᶉꝵꞧ"), ("s", "ȿʂᵴᶊẜẝꞩ"), ("ss", "ß"), ("t", "ŧƫƭȶʈᵵⱦꝷꞇ"), ("th", "þᵺꝥꝧ"), ("ts", "ʦ"),
    ("u", "ʉᶙ"), ("ue", "ᵫ"), ("v", "ʋᶌỽⱱⱴꝟ"), ("vy", "ꝡ"), ("w", "ⱳ"), ("x", "ᶍℌ"), ("y", "ƴɏỿ"),
    ("z", "ƶȥɀʐʑᵶᶎⱬ"), ("|", "∣"), ("||", "‖∥"), ("~", "˜"),
];

static REPLACEMENTS: Lazy<HashMap<char, String>> = Lazy::new(|| {
    let decomposed = |c: char| {
        let parts = std::iter::once(c).nfkd().filter(|part| !is_combining_mark(*part));
        (c, parts.map(|part| if matches!(part, '⁄' | '∕') { '/' } else { part }).collect::<String>())
    };
    let listed =
        TRANSLITERATED.iter().flat_map(|(plain, all)| all.chars().map(move |c| (c, (*plain).to_owned())));
    let ranges = DECOMPOSED.iter().flat_map(|(first, last)| *first..=*last).filter_map(char::from_u32);
    ranges.map(decomposed).chain(listed).collect()
});

pub(crate) fn unaccented(text: &str) -> String {
    if text.is_ascii() {
        return text.to_owned();
    }
    let (mut out, replacements) = (String::with_capacity(text.len()), &*REPLACEMENTS);
    for c in text.chars() {
        match if c.is_ascii() { None } else { replacements.get(&c) } {
            Some(plain) => out.push_str(plain),
            None => out.push(c),
        }
    }
    out
}
