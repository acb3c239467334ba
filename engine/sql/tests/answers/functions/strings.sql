select format('%s, oh %1$s', 'Captain'), format('%I is %L, not %L', 'a b', 'it''s', null), format('[%7s][%-7s]', 'fore', 'aft'), format('%2$s %1$s %%', 1, true), format('|%*s|', 5, 'x');
--> Captain, oh Captain|"a b" is 'it''s', not NULL|[   fore][aft    ]|t 1 %||    x|

select format('%s %s', 'one');
--! 22023 too few arguments for format()

select format('%z', 1);
--! 22023 unrecognized format() type specifier "z"
--. HINT: For a single "%" use "%%".

select format('%I', null);
--! 22004 null values cannot be formatted as an SQL identifier

select overlay('a????or' placing 'nch' from 2 for 4), overlay('rudder' placing 'bb' from 3), overlay('seaside' placing ' far ' from 4 for 0);
--> anchor|rubber|sea far side

select translate('stern', 'tsn', 'TS'), translate('abc', 'b', ''), position('c' in 'abc'), position('' in 'abc');
--> STer|ac|3|1

select quote_ident('select'), quote_ident('Foo'), quote_ident('a_1'), quote_ident('name'), quote_literal('it''s \ x'), quote_literal(42.5), quote_nullable(null), quote_nullable(1);
--> "select"|"Foo"|a_1|name|E'it''s \\ x'|'42.5'|NULL|'1'

select encode('\x1234ff00'::bytea, 'hex'), encode('abc\000'::bytea, 'escape'), encode('\x00ff10'::bytea, 'base64'), length(encode(decode(repeat('ab', 60), 'hex'), 'base64'));
--> 1234ff00|abc\000|AP8Q|81

select decode('MTIzAAE=', 'base64'), decode('1aF0', 'hex'), decode('a\\b\101', 'escape');
--> \x3132330001|\x1af0|\x615c6241

select decode('M*', 'base64');
--! 22023 invalid symbol "*" found while decoding base64 sequence

select encode('a', 'none');
--! 22023 unrecognized encoding: "none"

select md5('hello'), md5('\x00'::bytea), sha256('hello'), sha224(''), length(sha384('a')), length(sha512('a'));
--> 5d41402abc4b2a76b9719d911017c592|93b885adfe0da089cdf634904fd59f71|\x2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824|\xd14a028c2a3a2bc9476102bb288234c415a2b01f828ea62ac5b3e42f|48|64

select get_bit('\xc0ffee42'::bytea, 21), set_bit('\xc0ffee42'::bytea, 21, 0), get_byte('\xc0ffee42'::bytea, 3), set_byte('\xc0ffee42'::bytea, 3, 7), bit_count('\xff01'::bytea), bit_length('\xff01'::bytea);
--> 1|\xc0ffce42|66|\xc0ffee07|9|16

select get_byte('\x12'::bytea, 1);
--! 2202E index 1 out of valid range, 0..0

select substring('\x1234567890'::bytea from 3 for 2), substr('\x1234'::bytea, 2), position('\x34'::bytea in '\x1234'::bytea), overlay('\x1234567890'::bytea placing '\x0203'::bytea from 2 for 3), btrim('\x1234567812'::bytea, '\x12'::bytea);
--> \x5678|\x34|2|\x12020390|\x345678

select convert_from('\x616263'::bytea, 'UTF8'), convert_to('é', 'LATIN1'), convert_from('\xe9'::bytea, 'LATIN1'), convert('é', 'UTF8', 'LATIN1');
--> abc|\xe9|é|\xe9

select 'abc'::bytea like '_b_'::bytea, 'abc'::bytea not like '%x%'::bytea, 'a'::bytea || '\x00'::bytea;
--> t|t|\x6100

select normalize(U&'a\0308bc', nfc) = U&'\00E4bc', U&'\00E4' is nfd normalized, U&'\00E4' is normalized, unistr('d\0061t\+000061');
--> t|f|t|data

select parse_ident('"SomeSchema".someTable'), parse_ident('a.b[]', strict => false);
--> {SomeSchema,sometable}|{a,b}

select parse_ident('a..b');
--! 22023 string is not a valid identifier: "a..b"
--. DETAIL: No valid identifier before ".".

select to_hex(255), to_hex(-1), ascii('x'), chr(233), initcap('old SALT'), repeat('ab', 3), lpad('oar', 6, '<>'), rpad('oar', 6), split_part('a,b,c', ',', -1), reverse('abc'), starts_with('abc', 'ab');
--> ff|ffffffff|120|é|Old Salt|ababab|<><oar|oar   |c|cba|t

select substring('compass' from 4 for 2), substring('compass' from 4), substring('compass' for 3), substring('abc' from -1 for 3);
--> pa|pass|com|a

select U&'\0441\043B', upper('é'), length('日本'), octet_length('日本'), left('abcde', -2), right('abcde', -2);
--> сл|É|2|6|abc|cde
