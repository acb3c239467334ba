select 'abcdefg' similar to '_bcd%', 'abcdefg' similar to 'bcd%', 'abc' similar to '(a|b)%', 'a%c' similar to 'a#%c' escape '#', 'abc' not similar to 'abc', 'ab' similar to null;
--> t|f|t|t|f|-

select substring('abcdefg' similar 'a#"(b_d)#"%' escape '#'), substring('abcdefg' similar '#"(b_d)#"%' escape '#'), substring('abcdefg' similar 'a#"%#"g' escape '#'), substring('abcdefg' similar 'a*#"%#"g*' escape '#'), substring('abcdefg' from 'a#"(b_d)#"%' for '#');
--> bcd|-|bcdef|abcdefg|bcd

select substring('abcdefg' from 'c.e'), substring('abcdefg' from 'b(.*)f'), substring('foo' from 'foo(bar)?') is null, substring('abc', '(a)(b)');
--> cde|cde|t|a

select 'x' similar to 'x' escape 'ab';
--! 22025 invalid escape string
--. HINT: Escape string must be empty or one character.

select regexp_replace('1112223333', '(\d{3})(\d{3})(\d{4})', '(\1) \2-\3'), regexp_replace('AAA   BBB', '\s+', ' ', 'g'), regexp_replace('AAA', '^|$', 'Z', 'g'), regexp_replace('AAA aaa', 'A+', 'Z', 'gi'), regexp_replace('foobarbaz', 'b(..)', 'X\1Y', 'g'), regexp_replace('foo', 'o', '\\&\&');
--> (111) 222-3333|AAA BBB|ZAAAZ|Z Z|fooXarYXazY|f\&oo

select regexp_replace('A PostgreSQL function', 'a|e|i|o|u', 'X', 1, 2), regexp_replace('A PostgreSQL function', 'a|e|i|o|u', 'X', 1, 0, 'i'), regexp_replace('A PostgreSQL function', 'A|e|i|o|u', 'X', 7, 0, 'i');
--> A PostgrXSQL function|X PXstgrXSQL fXnctXXn|A PostgrXSQL fXnctXXn

select regexp_replace('A', 'a', 'b', 'z');
--! 22023 invalid regular expression option: "z"

select regexp_replace('A', 'a', 'b', '1');
--! 22023 invalid regular expression option: "1"
--. HINT: If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer explicitly.

select regexp_match('foobarbequebaz', '(bar)(beque)'), regexp_match('foobarbequebaz', 'ba.'), regexp_match('abc', 'x'), regexp_match('abc', 'B', 'i'), regexp_match('foo', '(f)(x)?');
--> {bar,beque}|{bar}|-|{b}|{f,NULL}

select regexp_match('abc', 'b', 'g');
--! 22023 regexp_match() does not support the "global" option
--. HINT: Use the regexp_matches function instead.

select regexp_count('123123123123', '123', 3), regexp_count('ABCABC', 'abc', 1, 'i'), regexp_like('Steven', '^Ste(v|ph)en$'), regexp_like('abc', ' a . c ', 'x'), regexp_instr('abcabcabc', 'a.c', 1, 3), regexp_instr('1234567890', '(123)(4(56)(78))', 1, 1, 1, 'i', 2), regexp_substr('abcabcabc', 'a.c', 1, 3), regexp_substr('1234567890', '(123)(4(56)(78))', 1, 1, 'i', 4);
--> 3|2|t|t|7|9|abc|78

select regexp_count('a', 'a', 0);
--! 22023 invalid value for parameter "start": 0

select regexp_split_to_array('the quick brown', '\s+'), regexp_split_to_array('the quick', '\s*'), regexp_split_to_array('123456', '.'), regexp_split_to_array('1', ''), regexp_split_to_array('a,b', ','), regexp_split_to_array('nomatch', 'x');
--> {the,quick,brown}|{t,h,e,q,u,i,c,k}|{"","","","","","",""}|{1}|{a,b}|{nomatch}

select 'abc' ~ 'b', 'abc' ~* 'B', 'abc' !~ 'x', 'foo bar' ~ '\mbar\M', 'foo.bar' ~ '***=.', 'ABC' ~ '(?i)b', 'ab]' ~ '[]]', 'a1' ~ '^[[:alpha:]][[:digit:]]$', 'a{b' ~ 'a{b', E'a\nb' ~ 'a.b';
--> t|t|t|t|t|t|t|t|t|t

select 'a' ~ 'a(';
--! 2201B invalid regular expression: parentheses () not balanced

select 'a' ~ '[a';
--! 2201B invalid regular expression: brackets [] not balanced

select 'a' ~ '*a';
--! 2201B invalid regular expression: quantifier operand invalid
