-- A group takes the longest alternative that lets the pattern match, whatever their order.
select regexp_match('Dr Drake', '^(D|Dr)\s*(.*)$'), regexp_match('abc', '(a|ab)(b?c)'), regexp_match('abcd', '(a|ab)(c|bcd)(d*)');
--> {Dr,Drake}|{ab,c}|{ab,c,d}

select regexp_replace('ftps://host', '^(ftp|ftps)(.*)$', '\2 \1'), substring('5 kgs' from '\d (k|kg).*'), regexp_substr('xabc', '(a|ab)(b?c)', 1, 1, '', 2), regexp_instr('xabc', '(a|ab)(b?c)', 1, 1, 0, '', 2);
--> ://host ftps|kg|c|4

select regexp_matches('abc abbc', '(a|ab)(b*c)', 'g');
--> {ab,c}
--> {ab,bc}

-- The first quantifier decides the length of the whole match, and then each part has its own preference.
select regexp_match('XY1234Z', 'Y*([0-9]{1,3})'), regexp_match('XY1234Z', 'Y*?([0-9]{1,3})'), regexp_match('abc01234xyz', '(.*)(\d+)(.*)'), regexp_match('abc01234xyz', '(.*?)(\d+)(.*)'), regexp_match('abc01234xyz', '(?:(.*?)(\d+)(.*)){1,1}');
--> {123}|{1}|{abc0123,4,xyz}|{abc,0,""}|{abc,01234,xyz}

select regexp_match('k=v;l=w', '(.*?)=(.*)(?=;|$)'), regexp_match('aaab', '(?<!b)(a+?)(a*)b?'), regexp_match('abab', '(a|ab)(?!x)(.*)');
--> {k,v}|{a,""}|{ab,ab}

-- Adjacent elements without groups count as one part.
select regexp_match('abcd', '(?:a|ab)(?:bcd|c)?(.*)'), regexp_match('abcd', '(a|ab)(?:bcd|c)?(.*)'), regexp_match('aabb', 'a*?b*(.*)$');
--> {""}|{ab,d}|{aabb}

-- Repetitions. The last one sets the groups.
select regexp_match('abc', '(.*)*'), regexp_match('abc', '(.*)+'), regexp_match('abc', '(.+?)*'), regexp_match('abc', '(.+)*?$'), regexp_match('aaaaa', '(a{1,2}){0,3}'), regexp_match('aaaaa', '(a{1,2}?){0,3}');
--> {abc}|{""}|{c}|{abc}|{a}|{aa}

select regexp_match('ab', '((a)|(b))*'), regexp_match('ab', '((a)|(b))+'), regexp_match('b', '(a*)*b'), regexp_match('b', '(a*?)*b'), regexp_match('b', '(a+)*b'), regexp_match('b', '(a){0}b');
--> {b,NULL,b}|{b,NULL,b}|{""}|{NULL}|{NULL}|{NULL}

select regexp_match('ababc', '(a|ab|bab|c)*'), regexp_match('éééa', '(é|éé){2}(.*)'), regexp_match('ab', '(?:(ab)|(a)(b))');
--> {c}|{é,a}|{ab,NULL,NULL}

-- Back references.
select regexp_match('aaaaa', '(a*)\1'), regexp_match('aaaaa', '(a+?)\1+'), regexp_match('abcabcd', '(a|ab|abc).*\1'), regexp_match('aabbcd', '((.)\2)*'), regexp_match('xAbaB', '(a.)\1', 'i');
--> {aa}|{a}|{abc}|{bb,b}|{Ab}

select regexp_replace('aaabccdd', '(.)\1+', '\1', 'g'), regexp_replace('aaxb', '(.)\1|x', '-', 'g'), 'b' ~ '(a)?\1*b', '' ~ '()*\1', 'aaa' ~ '^(a)(?:\1){2}$';
--> abcd|--b|f|t|t

-- SIMILAR TO.
select substring('Mrs X' similar '#"(Mr|Mrs)#"%' escape '#'), substring('aabbcc' similar 'a*#"%#"c*' escape '#'), substring('abcabc' similar '%#"b%#"c%' escape '#'), substring('abc' similar '(a|ab)#"%#"' escape '#');
--> Mrs|aabbcc|bcab|bc

-- Letters and their cases are those of the C library.
select U&'e\0301' ~ '^\w+$', '‿' ~ '\w', '٣' ~ '[[:alpha:]]', U&'\212a' ~* 'k', 'ſ' ~* 's', 'ς' ~* 'σ', 'Σ' ~* 'ς', 'É' collate "C" ~* 'é', 'Ж' ~* '[а-я]', 'a' ~* '[^[:upper:]]';
--> f|f|t|f|f|f|t|f|t|f

-- Long texts. PostgreSQL takes quadratic time for them.
select length((regexp_match(repeat('ab', 1500), '^(a|ab|b)*?((?:ab)*)$'))[2]), regexp_count(repeat('ab ', 1500), '(?<=a)b(?=.*$)'), length(regexp_replace(repeat('ab', 100) || 'cc', '(.)\1+', '\1', 'g'));
--> 3000|1500|201

-- This pattern has more states than the cache holds.
select length(substring(string_agg(translate(md5(n::text), '0123456789abcdef', 'abababababababab'), '' order by n) from '^(.*)a.{14}b')) from generate_series(1, 300) n;
--> 9578
