//! The stop words of each language. They are NLTK's lists, adjusted where PostgreSQL's differ.

use foldhash::HashSet;

/// The English stop words. They are the list that PostgreSQL distributes as `english.stop` (PostgreSQL License), which derives from
/// that of the Snowball project (BSD-3-Clause). Stored vectors and indexes depend on it, so it must not change.
const ENGLISH: &str = "
    a about above after again against all am an and any are as at be because been before being below between both but by can
    did do does doing don down during each few for from further had has have having he her here hers herself him himself his
    how i if in into is it its itself just me more most my myself no nor not now of off on once only or other our ours
    ourselves out over own s same she should so some such t than that the their theirs them themselves then there these they
    this those through to too under until up very was we were what when where which while who whom why will with you your
    yours yourself yourselves";

const NEPALI_ADDED: &str = "
    अगाडि अरू अर्का अर्की अर्ब अलिकति असार आइतवार आज आठ आश्विन उन उही एकै कति कत्रा कत्री कत्रो करोड कस
    कस्ता कस्ती कस्तो कहिल्यै कहीं कार्तिक कुन केहि खर्ब चाँडै चैत चौथो छौँ जति जत्रा जत्री जत्रो जस
    जस्ता जस्ती जेठ जोसुकै तपाईं तापनि तिन त्यसकारण त्यसपछि त्यसमा त्यसैले थिएनन् थोरै दस देख देख्न
    दोश्रो पर्सी पौष प्रत्येक प्रथम फागुन फेरि बन्द बन्न बाटो बिहिवार बुधवार भदौ भोलि भोली मंसिर मङ्गलवार
    महिना माघ यत्ति यत्रा यत्री यत्रो यस्ता यस्ती यिन यिनी लाख वरिपरि वर्ष वाहेक विरुद्ध विशेष वैशाख
    शनिवार शुक्रवार सँग सँगै सधैं सय साउन सुन्ना सोध्न सोमवार हजार हप्ता हामी हाम्रो हिजो होला होस्";

const NEPALI_REMOVED: &str = "
    अन्यत्र अरुलाई आजको आफूलाई उनको उनले उहालाई कसैले कहाँबाट कहिलेकाहीं गए गरि गरी गरेका गरेको गरेर गरौं
    गर्छ गर्छु गर्दै गर्न गर्नु गर्नुपर्छ गर्ने गैर जसको जसबाट जसमा जसलाई जसले जस्तै तपाईको तिनिहरुलाई
    तिनीहरुको तिनीहरू बीचमा भएको भन भने भन्छन् भन्छु भन्दा भन्नुभयो भन्ने मलाई यसको यसपछि यसबाहेक
    यहाँसम्म सबैलाई हुन हुने हुन् हो";

/// Returns the stop words that PostgreSQL has beyond NLTK's list of a language, and those of that list that it lacks. Its
/// misspellings are included.
fn differences_from_nltk(code: &str) -> (&'static str, &'static str) {
    match code {
        "de" => ("unse unsem unsen unses", "dass unsere unserem unseren unseres"),
        "es" => ("vosostras vosostros", "vosotras vosotros"),
        "fr" => ("", "ils les"),
        "hu" => ("első elő először előtt ő ők őket", "elsõ elõ elõször elõtt õ õk õket"),
        "ne" => (NEPALI_ADDED, NEPALI_REMOVED),
        "pt" => ("", "estar haver ser é"),
        _ => ("", ""),
    }
}

/// Returns the stop words for a language code.
pub(super) fn of_language(code: &str) -> HashSet<&'static str> {
    if code == "en" {
        return ENGLISH.split_whitespace().collect();
    }
    let (added, removed) = differences_from_nltk(code);
    let nltk = ::stop_words::lookup(code).unwrap_or_default().iter().map(|word| word.trim());
    let is_kept = |word: &&str| !word.contains(' ') && removed.split_whitespace().all(|other| other != *word);
    nltk.filter(is_kept).chain(added.split_whitespace()).collect()
}
