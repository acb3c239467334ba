-- The default collation maps each letter by itself.
select upper('straße ﬁn ᾳ ǰ'), initcap('ßa ǆa ΟΔΟΣ İZMİR x²y a٣b o''neil'), lower('ÉΩЖ');
--> STRAßE ﬁN ᾼ ǰ|ßa Ǆa Οδοσ İzmir X²Y A٣b O'Neil|éωж

select lower('ΟΔΟΣ ΟΔΟΣ. İZMİR ς');
--> οδοσ οδοσ. izmir ς

create extension citext;
--> CREATE EXTENSION

select 'ΟΔΟΣ'::citext = 'οδοσ', 'ΟΔΟΣ'::citext = 'οδος', 'İZ'::citext = 'iz', strpos('aİZ'::citext, 'z'), translate('ßSΣ'::citext, 'ßσ', 'xy');
--> t|f|t|3|xSy

-- The digits of other scripts are letters in text search.
select to_tsvector('simple', 'क१ख १२३ a-१ ١٢');
--> 'a':4 'a-१':3 '١٢':6 'क१ख':1 '१':5 '१२३':2

select word, word ilike pattern from (values ('ΚΟΣΜΟΣ', 'ΚΟΣ%'), ('ΚΟΣΜΟΣ', '%ΟΣ'), ('κοσμος', '%ΟΣ'), ('DİYAR', 'd_yar'), ('DİYAR', 'diyar'), ('STRASSE', 'straße')) v (word, pattern);
--> ΚΟΣΜΟΣ|t
--> ΚΟΣΜΟΣ|t
--> κοσμος|f
--> DİYAR|t
--> DİYAR|t
--> STRASSE|f

select 'É%' ilike 'éX%' escape 'X', 'Éx' ilike 'éx' escape 'X', 'ax' ilike 'Ax' escape 'X', 'a%' ilike 'Ax%' escape 'x', 'É\' ilike 'é\' escape 'X', 'a Bc' ilike '%bC%', 'ab' ilike '%BC%';
--> t|t|t|t|t|t|f

-- In "C" only ASCII has a case.
select upper('éa' collate "C"), lower('ÉA' collate "POSIX"), initcap('éa bÉC' collate "C"), 'É' collate "C" ilike 'é', 'Éa' collate "C" ilike 'ÉA';
--> éA|Éa|éA BÉC|f|t

-- ICU's collations have Unicode's full mappings.
select upper('straße ﬁn ᾳ' collate "de-x-icu"), lower('ΟΔΟΣ İ' collate "und-x-icu"), initcap('ßa ǆa ΟΔΟΣ ΩΣ o''neil a.b x_y 1a two-part ﬁn' collate "en-x-icu");
--> STRASSE FIN ΑΙ|οδος i̇|Ssa ǅa Οδος Ως O'neil A.b X_y 1a Two-Part Fin

select upper('iıI' collate "tr-x-icu"), lower('IİIŞIK' collate "az-x-icu"), initcap('izmir ISPARTA DIŞ' collate "tr-TR-x-icu"), lower(U&'I\0307' collate "tr-x-icu");
--> İII|ıiışık|İzmir Isparta Dış|i

select 'ILIK' collate "tr-x-icu" ilike 'ılık', 'ILIK' collate "tr-x-icu" ilike 'ilik', 'İLİK' collate "tr-x-icu" ilike 'il%';
--> t|f|t

select upper('άλφα ή Μάιος ΐ προϊόν ᾠδή' collate "el-x-icu"), initcap('ijssel' collate "nl-x-icu"), upper('և' collate "hy-x-icu");
--> ΑΛΦΑ Ή ΜΑΪΟΣ Ϊ ΠΡΟΪΟΝ ΩΙΔΗ|IJssel|ԵՎ

select initcap(U&'\02bbokina \093ea a\203fb a\02c2b a\feffb a\ff66b \02c2a' collate "en-x-icu") = U&'\02bbOkina \093eA A\203fb A\02c2b A\feffb A\ff66B \02c2a',
upper(U&'\03ae\0308 \03e3\0301 \03ae\037a' collate "el-x-icu") = U&'\0397\0308\0301 \03e2\0301 \0397\0301\037a';
--> t|t

select lower(U&'\00cc J\0301 I' collate "lt-x-icu") = U&'i\0307\0300 j\0307\0301 i', upper(U&'i\0307\0300' collate "lt-x-icu") = U&'I\0300';
--> t|t

-- Also run with partitions.
create table towns (name text collate "tr-x-icu");
--> CREATE TABLE

create index on towns (lower(name));
--> CREATE INDEX

insert into towns values ('ISPARTA'), ('İZMİR');
--> INSERT 0 2

select name from towns where lower(name) in ('ısparta', 'izmir') order by 1;
--> ISPARTA
--> İZMİR

select s, initcap(s collate "und-x-icu") from unnest(array['ann.LEE@mail.example.org', '@home a.@b 1@a',
  'ƛa ɤa ꟓa ꟕa', U&'a\A7DCa a\A7CBa a\A7D2a a\A7D4a', U&'a\+01F3FBa a\+016FF0a']) s;
--> ann.LEE@mail.example.org|Ann.lee@mail.example.org
--> @home a.@b 1@a|@Home A.@b 1@a
--> ƛa ɤa ꟓa ꟕa|ƛa ɤa ꟓa ꟕa
--> aꟜa aꟋa a꟒a a꟔a|AꟜA AꟋA A꟒A A꟔A
--> a🏻a a𖿰a|A🏻a A𖿰A
