select 'harbour' similar to '_arb%', 'harbour' similar to 'arb%', 'abc' similar to '(a|b)%', 'a%c' similar to 'a#%c' escape '#', 'abc' not similar to 'abc', 'ab' similar to null;
--> t|f|t|t|f|-

select substring('harbour' similar 'h!"(a_b)!"%' escape '!'), substring('harbour' similar '!"(a_b)!"%' escape '!'), substring('harbour' similar 'h!"%!"r' escape '!'), substring('harbour' similar 'h*!"%!"r*' escape '!'), substring('harbour' from 'h!"(a_b)!"%' for '!');
--> arb|-|arbou|harbour|arb

select substring('harbour' from 'b.u'), substring('harbour' from 'a(.*)u'), substring('sea' from 'sea(gull)?') is null, substring('abc', '(a)(b)');
--> bou|rbo|t|a

select 'x' similar to 'x' escape 'ab';
--! 22025 invalid escape string
--. HINT: Escape string must be empty or one character.

select regexp_replace('20240307', '(\d{4})(\d{2})(\d{2})', '\3.\2.\1'), regexp_replace('low    tide  now', '\s+', '_', 'g'), regexp_replace('buoy', '^|$', '*', 'g'), regexp_replace('Moo mOO', 'o+', '0', 'gi'), regexp_replace('mast mist', 'm(.)', '<\1>', 'g'), regexp_replace('keel', 'e', '\\&\&');
--> 07.03.2024|low_tide_now|*buoy*|M0 m0|<a>st <i>st|k\&eel

select regexp_replace('Seven silver Sails', 's|l', '#', 1, 3), regexp_replace('Seven silver Sails', 's|l', '#', 1, 0, 'i'), regexp_replace('Seven silver Sails', 'S|l', '#', 9, 0, 'i');
--> Seven silver Sai#s|#even #i#ver #ai##|Seven si#ver #ai##

select regexp_replace('A', 'a', 'b', 'z');
--! 22023 invalid regular expression option: "z"

select regexp_replace('A', 'a', 'b', '1');
--! 22023 invalid regular expression option: "1"
--. HINT: If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer explicitly.

select regexp_match('northnortheast', '(north)(east)'), regexp_match('northnortheast', 'or.'), regexp_match('abc', 'x'), regexp_match('abc', 'B', 'i'), regexp_match('fog', '(f)(x)?');
--> {north,east}|{ort}|-|{b}|{f,NULL}

select regexp_match('abc', 'b', 'g');
--! 22023 regexp_match() does not support the "global" option
--. HINT: Use the regexp_matches function instead.

select regexp_count('ding ding ding', 'ding', 2), regexp_count('Ahoy AHOY', 'ahoy', 1, 'i'), regexp_like('grey', '^gr(a|e)y$'), regexp_like('fog', ' f . g ', 'x'), regexp_instr('tip top tap', 't.p', 1, 3), regexp_instr('starboard', '(st)(a(rb)(oa))', 1, 1, 1, 'i', 2), regexp_substr('tip top tap', 't.p', 1, 3), regexp_substr('starboard', '(st)(a(rb)(oa))', 1, 1, 'i', 4);
--> 2|2|t|t|9|8|tap|oa

select regexp_count('a', 'a', 0);
--! 22023 invalid value for parameter "start": 0

select regexp_split_to_array('all  hands aboard', '\s+'), regexp_split_to_array('go aft', '\s*'), regexp_split_to_array('knot', '.'), regexp_split_to_array('k', ''), regexp_split_to_array('a,b', ','), regexp_split_to_array('calm', 'x');
--> {all,hands,aboard}|{g,o,a,f,t}|{"","","","",""}|{k}|{a,b}|{calm}

select 'abc' ~ 'b', 'abc' ~* 'B', 'abc' !~ 'x', 'foo bar' ~ '\mbar\M', 'foo.bar' ~ '***=.', 'ABC' ~ '(?i)b', 'ab]' ~ '[]]', 'a1' ~ '^[[:alpha:]][[:digit:]]$', 'a{b' ~ 'a{b', E'a\nb' ~ 'a.b';
--> t|t|t|t|t|t|t|t|t|t

select 'a' ~ 'a(';
--! 2201B invalid regular expression: parentheses () not balanced

select 'a' ~ '[a';
--! 2201B invalid regular expression: brackets [] not balanced

select 'a' ~ '*a';
--! 2201B invalid regular expression: quantifier operand invalid
