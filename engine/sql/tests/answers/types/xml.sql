-- Not run in mode literal: only the rewrites keep XMLTABLE away from the rows that are no documents.
-- Also run with partitions.
create table messages (id int primary key, body xml);
--> CREATE TABLE

insert into messages values (1, '<a><b n="1">x &amp; y</b><b n="2">z</b><!-- c --></a>'), (2, '<?xml version="1.0"?><a xmlns:p="urn:p"><p:b>5</p:b></a>'), (3, null);
--> INSERT 0 3

insert into messages values (4, 'text and <b/>');
--> INSERT 0 1

select id, body, body is document, pg_typeof(body) from messages order by id;
--> 1|<a><b n="1">x &amp; y</b><b n="2">z</b><!-- c --></a>|t|xml
--> 2|<a xmlns:p="urn:p"><p:b>5</p:b></a>|t|xml
--> 3|-|-|xml
--> 4|text and <b/>|f|xml

select xml_is_well_formed('<a>'), xml_is_well_formed('a<b/>'), xml_is_well_formed_document('a<b/>'), xml_is_well_formed_content('<p:a/>'), xml_is_well_formed_document('<!DOCTYPE a><a/>');
--> f|t|f|t|t

select '<?xml version="1.1" standalone="yes"?><a/>'::xml, '<?xml version="1.0"?><a/>'::xml::text;
--> <?xml version="1.1" standalone="yes"?><a/>|<?xml version="1.0"?><a/>

select xpath('/a/b/text()', body), xpath('//@n', body), xpath('count(//b)', body), xpath('/a/b[2]', body), xpath('//comment()', body) from messages where id = 1;
--> {"x &amp; y",z}|{1,2}|{2}|{"<b n=\"2\">z</b>"}|{"<!-- c -->"}

select xpath('//q:b', body, array[array['q', 'urn:p']]), xpath('name(/a/*)', body), xpath('sum(/a/*) div 2', body), xpath('/a/* > 4', body) from messages where id = 2;
--> {"<p:b xmlns:p=\"urn:p\">5</p:b>"}|{p:b}|{2.5}|{true}

select xpath('//b[last()]/preceding-sibling::*[1]/@n | //b[. = "z"]/@n', body), xpath('concat(substring(//b, 3, 1), translate("abc", "ab", "X"), -1.5)', body) from messages where id = 1;
--> {1,2}|{&amp;Xc-1.5}

select xpath('//b[starts-with(., "x") and not(@m)]/../b[position() mod 2 = 0]/text()', body), xpath('/', '<a></a>'), xpath('string(/a)', '<a>1<b>2</b>&lt;</a>') from messages where id = 1;
--> {z}|{"<a/>
--> "}|{12&lt;}

select xpath_exists('//b', body), xmlexists('//c' passing by ref body) from messages where id = 1;
--> t|f

select xpath('string(//e)', '<!DOCTYPE a [<!ENTITY v "value">]><a><e>&v;</e></a>');
--> {value}

select xmlelement(name "a b", xmlattributes(id, 'x"<' || chr(10) as q, null as r), 'a<b', true, date '2024-02-29', timestamp '2024-02-29 01:02:03', 'ab'::bytea, array[1, 2], xml '<i/>') from messages where id = 1;
--> <a_x0020_b id="1" q="x&quot;&lt;&#10;">a&lt;btrue2024-02-292024-02-29T01:02:03YWI=<element>1</element><element>2</element><i/></a_x0020_b>

select xmlelement(name empty), xmlelement(name e, null), xmlforest(id, null as none, 'x' as "1"), xmlconcat('<a/>', null, '<b/>'), xmlcomment('hi'), xmlpi(name php, ' echo') from messages where id = 1;
--> <empty/>|<e/>|<id>1</id><_x0031_>x</_x0031_>|<a/><b/>|<!--hi-->|<?php echo?>

select xmlroot('<a/>', version '1.1', standalone yes), xmlroot('<?xml version="1.1"?><a/>', version no value), xmlparse(document '<a/>'), xmlserialize(content xml 'a<b/>' as varchar(10));
--> <?xml version="1.1" standalone="yes"?><a/>|<a/>|<a/>|a<b/>

select xmlagg(xmlelement(name n, id) order by id desc) from messages;
--> <n>4</n><n>3</n><n>2</n><n>1</n>

select xmlserialize(document xml 'a<b/>' as text);
--! 2200L not an XML document

select xmlcomment('a--b');
--! 2200S invalid XML comment

select xmlelement(name a, xmlattributes(1));
--! 42601 unnamed XML attribute value must be a column reference

select xmlconcat(1, 2);
--! 42804 argument of XMLCONCAT must be type xml, not type integer

select t.* from messages, xmltable('/a/b' passing body columns row for ordinality, n int path '@n', content text path '.', other text default 'none', whole xml path '.') t where id = 1;
--> 1|1|x & y|none|<b n="1">x &amp; y</b>
--> 2|2|z|none|<b n="2">z</b>

select * from xmltable(xmlnamespaces('urn:p' as q), '/a' passing '<a xmlns="" xmlns:p="urn:p"><p:b>5</p:b></a>' columns b numeric path 'q:b');
--> 5

select * from xmltable('/a' passing '<a><b/><b/></a>' columns b text);
--! 21000 more than one value returned by column XPath expression

select * from xmltable('/a' passing '<a/>' columns b text not null);
--! 22004 null is not allowed in column "b"

create view shown as select id, xmlelement(name m, xmlattributes(id), xmlforest(id as k)) as element, body is not document as fragment from messages;
--> CREATE VIEW

create view items as select m.id, t.n from messages m, xmltable('/a/b' passing m.body columns n int path '@n') t where m.id = 1;
--> CREATE VIEW

alter table messages rename column id to number;
--> ALTER TABLE

select * from shown where id = 1;
--> 1|<m id="1"><k>1</k></m>|f

select * from items;
--> 1|1
--> 1|2

set xmloption = document;
--> SET

select xml_is_well_formed('a<b/>');
--> f

reset xmloption;
--> RESET

select body = body from messages;
--! 42883 operator does not exist: xml = xml
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.
