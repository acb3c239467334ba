select cfgname, (select string_agg(distinct mapdict::regdictionary::text, ' ' order by mapdict::regdictionary::text) from pg_ts_config_map where mapcfg = c.oid) from pg_ts_config c where cfgnamespace = 11 order by 1;
--> arabic|arabic_stem simple
--> armenian|armenian_stem simple
--> basque|basque_stem simple
--> catalan|catalan_stem simple
--> danish|danish_stem simple
--> dutch|dutch_stem simple
--> english|english_stem simple
--> finnish|finnish_stem simple
--> french|french_stem simple
--> german|german_stem simple
--> greek|greek_stem simple
--> hindi|english_stem hindi_stem simple
--> hungarian|hungarian_stem simple
--> indonesian|indonesian_stem simple
--> irish|irish_stem simple
--> italian|italian_stem simple
--> lithuanian|lithuanian_stem simple
--> nepali|nepali_stem simple
--> norwegian|norwegian_stem simple
--> portuguese|portuguese_stem simple
--> romanian|romanian_stem simple
--> russian|english_stem russian_stem simple
--> serbian|serbian_stem simple
--> simple|simple
--> spanish|simple spanish_stem
--> swedish|simple swedish_stem
--> tamil|simple tamil_stem
--> turkish|simple turkish_stem
--> yiddish|simple yiddish_stem

select language, to_tsvector(language::regconfig, words) from (values ('russian', 'Тёплые теплые актёры'), ('french', 'ambiguë naïveté égoïsme'), ('arabic', 'والكتابات'), ('armenian', 'գրքերում'), ('basque', 'etxeetan'), ('catalan', 'nacionalitats'), ('danish', 'bestemmelserne'), ('finnish', 'taloissamme'), ('greek', 'ανθρώπους ιστός'), ('hindi', 'लड़कियों running'), ('indonesian', 'membacakan'), ('irish', 'bhfuinneoga'), ('lithuanian', 'namuose'), ('nepali', 'किताबहरू हामी आज हिजो'), ('serbian', 'књигама knjigama'), ('tamil', 'புத்தகங்கள்'), ('turkish', 'kitaplarımız leri'), ('yiddish', 'קינדער')) v (language, words);
--> russian|'актер':3 'тепл':1,2
--> french|'ambigu':1 'naïvet':2 'égo':3
--> arabic|'والكتابا':1
--> armenian|'գրքեր':1
--> basque|'etxe':1
--> catalan|'nacional':1
--> danish|'bestem':1
--> finnish|'talo':1
--> greek|'ανθρωπ':1 'ιστός':2
--> hindi|'run':2 'लड़क':1
--> indonesian|'baca':1
--> irish|'fuinneoga':1
--> lithuanian|'nam':1
--> nepali|'किताब':1
--> serbian|'knjig':1,2
--> tamil|'புத்தகம்':1
--> turkish|'kitap':1 'leri':2
--> yiddish|'קינד':1

create extension unaccent;
--> CREATE EXTENSION

select unaccent(U&'e\0301 a\0328'), unaccent('Ǆ ƀ Ɛ ĸ ŉ ẞ ᴁ ꜳ Ǿ ǣ'), unaccent('© ± × ½ ² ª µ ™ № … „a“ ‹b› − ₹ ㎧ Ａ ⒜ Ⅷ'), unaccent('ά ΐ ё й ї が');
--> e a|DZ b E q 'n SS AE aa Ǿ ǣ|(C) +/- * 1/2 ² ª µ ™ No ... ,,a" <b> - Rs m/s A (a) VIII|α ι е й ї が
