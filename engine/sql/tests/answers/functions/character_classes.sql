select 'é' ~ '^\w', 'é' ~ '^\y', 'aé' ~ 'a\M', 'é' ~ '[[:alpha:]]', 'É' ~ '[[:upper:]]', 'É' ~ '[[:lower:]]', 'é' ~ '[^[:alnum:]]';
--> t|t|f|t|t|f|f

select 'é' collate "C" ~ '^\w', 'é' collate "C" ~ '^\y', 'aé' collate "POSIX" ~ 'a\M', 'é' collate "C" ~ '[[:alpha:]]', 'é' collate "C" ~ '\W';
--> f|f|t|f|t

select 'aéa' collate "C" ~ '(a)\M.\m\1', 'aéa' ~ '(a)\M.\m\1', 'éé' collate "C" ~ '(é)\Y\1', 'aé' collate "C" ~ '(?=a)a\y', 'aé' ~ '(?=a)[[:alpha:]]{2}', 'a é' ~ '(?=a)\w\s\S';
--> t|f|t|t|t|t

select '٣' ~ '\d', '٣' ~ '[\D]', '٣' ~ '[[:alnum:]]', E'\u00a0' ~ '\s', E'\u2003' ~ '\s', E'\u2003' collate "C" ~ '[[:space:]]', E'\u0085' ~ '[[:cntrl:]]';
--> f|t|t|f|t|f|t

select '«' ~ '[[:punct:]]', 'é' ~ '[[:punct:]]', '!' ~ '[[:punct:]]', 'é' ~ '[[:graph:]]', ' ' ~ '[[:graph:]]', 'é' ~ '[[:print:]]', 'é' collate "C" ~ '[[:print:]]';
--> t|f|t|t|f|t|f

select regexp_replace('café au lait' collate "C", '\w+', '.', 'g'), regexp_replace('café au lait', '\w+', '.', 'g'), substring('éa' collate "C" from '\w+'), 'é' collate "C" similar to '\w';
--> .é . .|. . .|a|f

select regexp_matches('café' collate "C", '\w+'), regexp_split_to_array('aéb' collate "C", '\W'), regexp_count('aéb' collate "C", '\m');
--> {caf}|{a,b}|2
