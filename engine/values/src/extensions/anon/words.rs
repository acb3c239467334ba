//! The word lists of made-up values. A change to a list changes the pseudonyms that users have pinned with a key file.

#[rustfmt::skip]
pub(super) const FIRST_NAMES: &[&str] = &[
    "Aaron", "Ada", "Adam", "Aiko", "Alba", "Alex", "Alice", "Amara", "Amir", "Ana", "Anders", "Anika",
    "Arjun", "Astrid", "Ben", "Bianca", "Boris", "Bruno", "Camila", "Carl", "Carmen", "Chen", "Chloe",
    "Clara", "Dario", "David", "Deepa", "Diego", "Dina", "Edith", "Elena", "Elias", "Emil", "Emma", "Erik",
    "Esther", "Eva", "Farah", "Felix", "Finn", "Flora", "Frank", "Gabriel", "Gita", "Grace", "Greta", "Hana",
    "Hassan", "Helen", "Hugo", "Ida", "Igor", "Imani", "Ines", "Irene", "Isaac", "Ivan", "Jamal", "James",
    "Jana", "Javier", "Jin", "Joel", "Jonas", "Julia", "Kai", "Karim", "Kenji", "Kofi", "Lara", "Laura",
    "Leila", "Leo", "Liam", "Lina", "Lucas", "Lucia", "Maja", "Malik", "Marco", "Maria", "Martin", "Maya",
    "Mei", "Milan", "Mira", "Nadia", "Naomi", "Nico", "Nina", "Noah", "Nora", "Olga", "Oliver", "Omar",
    "Oscar", "Pablo", "Paula", "Pedro", "Petra", "Priya", "Rafael", "Ravi", "Rita", "Robin", "Rosa", "Ruth",
    "Samir", "Sara", "Simon", "Sofia", "Stefan", "Tariq", "Tessa", "Theo", "Tomas", "Uma", "Vera", "Victor",
    "Wanda", "Wei", "Xenia", "Yara", "Yuki", "Yusuf", "Zara", "Zoe", "Zoltan",
];

#[rustfmt::skip]
pub(super) const LAST_NAMES: &[&str] = &[
    "Abbott", "Acosta", "Adeyemi", "Ahmed", "Almeida", "Andersen", "Archer", "Bailey", "Baker", "Banerjee",
    "Barros", "Bauer", "Becker", "Bell", "Berg", "Bianchi", "Blake", "Brandt", "Brooks", "Campos", "Carter",
    "Castro", "Chandra", "Chang", "Clarke", "Cohen", "Conti", "Costa", "Cruz", "Dahl", "Davies", "Demir",
    "Diallo", "Diaz", "Dubois", "Duarte", "Eriksen", "Evans", "Farouk", "Ferrari", "Fischer", "Fleming",
    "Fontaine", "Foster", "Garcia", "Gill", "Gomez", "Grant", "Gupta", "Haddad", "Hansen", "Harper", "Hayes",
    "Herrera", "Hoffman", "Horvat", "Huang", "Hughes", "Ibrahim", "Ito", "Ivanov", "Jansen", "Jensen",
    "Joshi", "Kaplan", "Kato", "Keller", "Khan", "Kim", "Klein", "Kovacs", "Kowalski", "Kumar", "Lambert",
    "Larsen", "Laurent", "Lehmann", "Lima", "Lindgren", "Lopez", "Marino", "Mendes", "Mensah", "Meyer",
    "Molina", "Moreau", "Morgan", "Murphy", "Nakamura", "Navarro", "Nguyen", "Nielsen", "Novak", "Okafor",
    "Olsen", "Ortiz", "Park", "Patel", "Pereira", "Petrov", "Quinn", "Rahman", "Ramos", "Reed", "Reyes",
    "Ricci", "Romero", "Rossi", "Santos", "Sato", "Schmidt", "Shah", "Silva", "Singh", "Suzuki", "Tanaka",
    "Torres", "Tran", "Turner", "Vargas", "Vogel", "Wagner", "Walsh", "Weber", "Wong", "Yilmaz", "Young",
    "Zhang",
];

#[rustfmt::skip]
pub(super) const CITIES: &[&str] = &[
    "Aarhus", "Accra", "Adelaide", "Antwerp", "Auckland", "Austin", "Basel", "Bergen", "Bilbao", "Bologna",
    "Bordeaux", "Boston", "Bremen", "Brisbane", "Bristol", "Brno", "Busan", "Calgary", "Cape Town", "Chennai",
    "Cork", "Curitiba", "Da Nang", "Denver", "Dresden", "Durban", "Fukuoka", "Gdansk", "Geneva", "Ghent",
    "Glasgow", "Graz", "Guadalajara", "Halifax", "Izmir", "Jaipur", "Kaunas", "Kyoto", "Leeds", "Leipzig",
    "Lille", "Lyon", "Malmo", "Medellin", "Mombasa", "Montevideo", "Nantes", "Oulu", "Perth", "Portland",
    "Porto", "Pune", "Rabat", "Recife", "Rosario", "Rotterdam", "Sapporo", "Seville", "Split", "Tampere",
    "Tartu", "Turin", "Utrecht", "Valencia",
];

#[rustfmt::skip]
pub(super) const REGIONS: &[&str] = &[
    "Alberta", "Andalusia", "Arizona", "Bahia", "Bavaria", "Brittany", "Colorado", "Flanders", "Galicia",
    "Gujarat", "Hokkaido", "Iowa", "Jalisco", "Kerala", "Lombardy", "Maine", "Nevada", "Ohio", "Ontario",
    "Oregon", "Queensland", "Saxony", "Tuscany", "Tyrol",
];

#[rustfmt::skip]
pub(super) const COUNTRIES: &[(&str, &str)] = &[
    ("AR", "Argentina"), ("AT", "Austria"), ("AU", "Australia"), ("BE", "Belgium"), ("BR", "Brazil"),
    ("CA", "Canada"), ("CH", "Switzerland"), ("CL", "Chile"), ("DE", "Germany"), ("DK", "Denmark"),
    ("EE", "Estonia"), ("EG", "Egypt"), ("ES", "Spain"), ("FI", "Finland"), ("FR", "France"),
    ("GB", "United Kingdom"), ("GH", "Ghana"), ("GR", "Greece"), ("ID", "Indonesia"), ("IE", "Ireland"),
    ("IN", "India"), ("IT", "Italy"), ("JP", "Japan"), ("KE", "Kenya"), ("MA", "Morocco"), ("MX", "Mexico"),
    ("NG", "Nigeria"), ("NL", "Netherlands"), ("NO", "Norway"), ("NZ", "New Zealand"), ("PE", "Peru"),
    ("PL", "Poland"), ("PT", "Portugal"), ("SE", "Sweden"), ("TH", "Thailand"), ("US", "United States"),
    ("UY", "Uruguay"), ("VN", "Vietnam"), ("ZA", "South Africa"),
];

/// They are ASCII, so that a text can be cut anywhere.
#[rustfmt::skip]
pub(super) const NOUNS: &[&str] = &[
    "acorn", "amber", "anchor", "apple", "arch", "ash", "aspen", "autumn", "badge", "barley", "basin", "bay",
    "beacon", "birch", "bloom", "bridge", "brook", "canal", "canyon", "cedar", "chalk", "cherry", "cliff",
    "cloud", "clover", "coast", "comet", "copper", "coral", "creek", "crest", "dawn", "delta", "dune",
    "eagle", "elm", "ember", "falcon", "fern", "field", "flint", "forest", "fountain", "garden", "glacier",
    "granite", "grove", "harbor", "hazel", "heath", "heron", "hill", "island", "ivy", "juniper", "lagoon",
    "lake", "lantern", "lark", "laurel", "linden", "maple", "marble", "marsh", "meadow", "mill", "moss",
    "oak", "ocean", "olive", "orchard", "otter", "pebble", "pine", "pond", "poplar", "prairie", "quarry",
    "rain", "reef", "ridge", "river", "rowan", "sail", "shore", "slate", "spring", "spruce", "star", "stone",
    "summit", "swan", "thistle", "tide", "timber", "tower", "valley", "vine", "walnut", "wave", "willow",
    "wind", "winter", "wren",
];

pub(super) const STREET_FORMS: &[&str] =
    &["Avenue", "Court", "Drive", "Lane", "Road", "Square", "Street", "Way"];

pub(super) const COMPANY_FORMS: &[&str] =
    &["Company", "Group", "Holdings", "Inc", "Ltd", "Partners", "Trading", "Works"];
