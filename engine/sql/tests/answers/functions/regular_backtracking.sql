-- Back references.
select 'abab' ~ '^(ab)\1$', 'abba' ~ '^(ab)\1$', 'aA' ~* '(a)\1', 'aA' ~ '(a)\1', 'éÉ' ~ '(.)\1';
--> t|f|t|f|f

select regexp_replace('the the cat sat sat', '\m(\w+) \1\M', '\1', 'g');
--> the cat sat

select regexp_matches('aabbcd', '(.)\1', 'g');
--> {a}
--> {b}

select 'aa0' ~ '(?x)(a)\1 0', E'a\b' ~ '(a)\10', 'A' ~ '\101', 'abcdefghijj' ~ '(a)(b)(c)(d)(e)(f)(g)(h)(i)(j)\10';
--> t|t|t|t

select 'b' ~ '(a)?b\1', 'aaa' ~ '^(a)\1{2}$', 'abc abc abd' ~ '^(\w+)( \1)+$';
--> f|t|f

select 'a' ~ '\1';
--! 2201B invalid regular expression: invalid backreference number

select 'a' ~ '(a\1)';
--! 2201B invalid regular expression: invalid backreference number

select 'a' ~ '(a)(?=\1)';
--! 2201B invalid regular expression: invalid backreference number

-- Looking around.
select regexp_replace('1234567', '(\d)(?=(\d{3})+$)', '\1,', 'g');
--> 1,234,567

select regexp_replace('someCamelCase', '(?<=[a-z])(?=[A-Z])', '_', 'g');
--> some_Camel_Case

select regexp_split_to_array('a,"b,c",d', ',(?=(?:[^"]*"[^"]*")*[^"]*$)');
--> {a,"\"b,c\"",d}

select 'Passw0rd' ~ '^(?=.*\d)(?=.*[A-Z]).{8,}$', 'password' ~ '^(?=.*\d)(?=.*[A-Z]).{8,}$';
--> t|f

select regexp_match('foobar', '(o+)(?=(b))'), regexp_match('ab', 'a(?!b)'), substring('price: $42' from '(?<=\$)\d+');
--> {oo}|-|42

select 'aaab' ~ '(?<=^a+)b', 'xaab' ~ '(?<=^a+)b', 'cb' ~ '(?<!a|xy)b', 'xyb' ~ '(?<!a|xy)b';
--> t|f|t|f

select regexp_count('aaaa', '(?<=a)a'), regexp_instr('xaxb', 'x(?!a)'), regexp_substr('a1b2', '(?<=[a-z])\d', 1, 2), regexp_like('AB', 'a(?=b)', 'i');
--> 3|3|2|t

select regexp_replace(E'a\nb', '^(?=.)', '>', 'gn') = E'>a\n>b', E'a\nb' ~ 'a(?=.b)', '<#& -~' ~ '^(?=<)[<>]#& [-]~', 'a]' ~ '(?=a)[[:alpha:]][]&&]';
--> t|t|t|t

select substring('xyz' from '(?=x)(?:x|xy)');
--> xy

select 'a' ~ '(?=a)*';
--! 2201B invalid regular expression: quantifier operand invalid

select 'a' ~ '(?<a)';
--! 2201B invalid regular expression: quantifier operand invalid

select 'a' ~ '(?=a';
--! 2201B invalid regular expression: parentheses () not balanced

-- The whole match is the longest, or by its first quantifier the shortest.
select substring('Monday' from 'Mon|Monday'), regexp_replace('ab abc', 'a|ab|abc', 'x', 'g'), substring('aab' from 'a*(?:ab)?');
--> Monday|x x|aab

select substring('XY1234Z' from 'Y*([0-9]{1,3})'), substring('XY1234Z' from 'Y*?([0-9]{1,3})');
--> 123|1

select regexp_match('abc01234xyz', '(.*?)(\d+)(.*)'), regexp_match('abc01234xyz', '(?:(.*?)(\d+)(.*)){1,1}');
--> {abc,0,""}|{abc,01234,xyz}

select regexp_replace('<a> <b>', '<.*?>', 'x', 'g'), regexp_replace('<a> <b>', '\s*<.*?>', 'x', 'g'), regexp_match('aaa', '(a+?){2}');
--> x x|x|{a}

select regexp_match('one two', '\m(on|one|one t)\M'), regexp_match('ABC', 'a|ab', 'i');
--> {one}|{AB}

-- What PostgreSQL refuses, and what it takes.
select 'a' ~ 'a**';
--! 2201B invalid regular expression: quantifier operand invalid

select 'a' ~ 'a*+';
--! 2201B invalid regular expression: quantifier operand invalid

select 'a' ~ '^*';
--! 2201B invalid regular expression: quantifier operand invalid

select 'a' ~ 'a{3,1}';
--! 2201B invalid regular expression: invalid repetition count(s)

select 'a' ~ 'a{1';
--! 2201B invalid regular expression: braces {} not balanced

select 'a' ~ 'a)';
--! 2201B invalid regular expression: parentheses () not balanced

select 'a' ~ '[[:nothing:]]';
--! 2201B invalid regular expression: invalid character class

select regexp_replace('<b>x</b>', '<[^<>]+>', '', 'g'), 'ab' ~ 'a(?#note)*b', regexp_substr('abc', 'b', 1, 1, '', 1);
--> x|t|b
