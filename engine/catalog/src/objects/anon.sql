-- The members of the extension anon, with the names that PostgreSQL Anonymizer gives them. The setting anon.salt is the key of pseudonyms.

CREATE SCHEMA anon;
GRANT USAGE ON SCHEMA anon TO PUBLIC;

-- The word lists are built in, so there is nothing to load.
CREATE FUNCTION anon.init() RETURNS boolean IMMUTABLE LANGUAGE sql AS 'SELECT true';
CREATE FUNCTION anon.load() RETURNS boolean IMMUTABLE LANGUAGE sql AS 'SELECT true';
CREATE FUNCTION anon.is_initialized() RETURNS boolean IMMUTABLE LANGUAGE sql AS 'SELECT true';

CREATE FUNCTION anon._refuse(what text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
    RAISE feature_not_supported USING MESSAGE = what || ' is not supported',
        HINT = 'Use "sextant branch create NAME --masked". After an update, the original values would remain in the volume''s history.';
END $$;
CREATE FUNCTION anon.anonymize_database() RETURNS boolean LANGUAGE sql AS $$SELECT anon._refuse('masking in place')$$;
CREATE FUNCTION anon.anonymize_table(regclass) RETURNS boolean LANGUAGE sql AS $$SELECT anon._refuse('masking in place')$$;
CREATE FUNCTION anon.anonymize_column(regclass, name) RETURNS boolean LANGUAGE sql AS $$SELECT anon._refuse('masking in place')$$;
CREATE FUNCTION anon.start_dynamic_masking() RETURNS boolean LANGUAGE sql AS $$SELECT anon._refuse('dynamic masking')$$;

-- Random values

CREATE FUNCTION anon._fake(kind text, size integer DEFAULT 0) RETURNS text PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog._anon_fake($1, $2, pg_catalog.random(), pg_catalog.random())';
CREATE FUNCTION anon.fake_address() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('address')$$;
CREATE FUNCTION anon.fake_city() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('city')$$;
CREATE FUNCTION anon.fake_company() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('company')$$;
CREATE FUNCTION anon.fake_country() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('country')$$;
CREATE FUNCTION anon.fake_email() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('email')$$;
CREATE FUNCTION anon.fake_first_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('first name')$$;
CREATE FUNCTION anon.fake_iban() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('iban')$$;
CREATE FUNCTION anon.fake_last_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('last name')$$;
CREATE FUNCTION anon.fake_postcode() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('postcode')$$;
CREATE FUNCTION anon.fake_siret() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('siret')$$;
CREATE FUNCTION anon.dummy_building_number() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('building')$$;
CREATE FUNCTION anon.dummy_cell_number() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('phone')$$;
CREATE FUNCTION anon.dummy_city_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('city')$$;
CREATE FUNCTION anon.dummy_company_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('company')$$;
CREATE FUNCTION anon.dummy_country_code() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('country code')$$;
CREATE FUNCTION anon.dummy_country_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('country')$$;
CREATE FUNCTION anon.dummy_credit_card_number() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('card')$$;
CREATE FUNCTION anon.dummy_first_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('first name')$$;
CREATE FUNCTION anon.dummy_free_email() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('email')$$;
CREATE FUNCTION anon.dummy_ip() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('ipv4')$$;
CREATE FUNCTION anon.dummy_ipv4() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('ipv4')$$;
CREATE FUNCTION anon.dummy_ipv6() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('ipv6')$$;
CREATE FUNCTION anon.dummy_last_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('last name')$$;
CREATE FUNCTION anon.dummy_mac_address() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('mac')$$;
CREATE FUNCTION anon.dummy_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('name')$$;
CREATE FUNCTION anon.dummy_password() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('password')$$;
CREATE FUNCTION anon.dummy_phone_number() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('phone')$$;
CREATE FUNCTION anon.dummy_post_code() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('postcode')$$;
CREATE FUNCTION anon.dummy_safe_email() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('email')$$;
CREATE FUNCTION anon.dummy_state_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('region')$$;
CREATE FUNCTION anon.dummy_street_name() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('street')$$;
CREATE FUNCTION anon.dummy_username() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('user name')$$;
CREATE FUNCTION anon.dummy_zip_code() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('postcode')$$;
CREATE FUNCTION anon.random_zip() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('postcode')$$;
CREATE FUNCTION anon.dummy_word() RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('words', 1)$$;
CREATE FUNCTION anon.dummy_words(r int4range) RETURNS text STRICT PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._fake('words', pg_catalog.random(pg_catalog.lower($1), pg_catalog.upper($1) - 1))$$;
CREATE FUNCTION anon.dummy_uuidv4() RETURNS uuid PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('uuid')::pg_catalog.uuid$$;
CREATE FUNCTION anon.random_string(l integer) RETURNS text PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('letters', $1)$$;
CREATE FUNCTION anon.random_phone(phone_prefix text DEFAULT '0') RETURNS text PARALLEL SAFE LANGUAGE sql
    AS $$SELECT $1 || anon._fake('digits', 9)$$;
CREATE FUNCTION anon.random_hash(seed text) RETURNS text STRICT PARALLEL SAFE LANGUAGE sql AS $$SELECT anon._fake('hash')$$;
CREATE FUNCTION anon.lorem_ipsum(paragraphs integer DEFAULT 5, words integer DEFAULT 0, characters integer DEFAULT 0) RETURNS text
    STRICT PARALLEL SAFE LANGUAGE sql AS $$
    SELECT CASE WHEN $3 <> 0 THEN anon._fake('characters', $3) WHEN $2 <> 0 THEN anon._fake('words', $2) ELSE anon._fake('paragraphs', $1) END $$;

CREATE FUNCTION anon.random_bigint_between(int_start bigint, int_stop bigint) RETURNS bigint STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.random($1, $2)';
CREATE FUNCTION anon.random_int_between(int_start integer, int_stop integer) RETURNS integer STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.random($1, $2)';
CREATE FUNCTION anon.random_date_between(date_start timestamptz, date_end timestamptz) RETURNS timestamptz STRICT PARALLEL SAFE
    LANGUAGE sql AS 'SELECT $1 + pg_catalog.random() * ($2 - $1)';
CREATE FUNCTION anon.random_date() RETURNS timestamptz PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon.random_date_between('1900-01-01', pg_catalog.now())$$;
CREATE FUNCTION anon.random_in(a anyarray) RETURNS anyelement STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1[pg_catalog.random(pg_catalog.array_lower($1, 1), pg_catalog.array_upper($1, 1))]';
CREATE FUNCTION anon.random_in_enum(element anyenum) RETURNS anyenum PARALLEL SAFE LANGUAGE sql
    AS 'SELECT anon.random_in(pg_catalog.enum_range($1))';
CREATE FUNCTION anon.random_in_int4range(r int4range) RETURNS integer STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.random(pg_catalog.lower($1), pg_catalog.upper($1) - 1)';
CREATE FUNCTION anon.random_in_int8range(r int8range) RETURNS bigint STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.random(pg_catalog.lower($1), pg_catalog.upper($1) - 1)';
CREATE FUNCTION anon.random_in_daterange(r daterange) RETURNS date STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.lower($1) + pg_catalog.random(0, pg_catalog.upper($1) - pg_catalog.lower($1) - 1)';
CREATE FUNCTION anon.random_in_numrange(r numrange) RETURNS numeric STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.lower($1) + pg_catalog.random()::numeric * (pg_catalog.upper($1) - pg_catalog.lower($1))';
CREATE FUNCTION anon.random_in_tsrange(r tsrange) RETURNS timestamp STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT pg_catalog.lower($1) + pg_catalog.random() * (pg_catalog.upper($1) - pg_catalog.lower($1))';
CREATE FUNCTION anon.random_in_tstzrange(r tstzrange) RETURNS timestamptz STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT anon.random_date_between(pg_catalog.lower($1), pg_catalog.upper($1))';

-- Noise

CREATE FUNCTION anon.noise(noise_value smallint, ratio double precision) RETURNS smallint STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1 * (1 + (2 * pg_catalog.random() - 1) * $2)';
CREATE FUNCTION anon.noise(noise_value integer, ratio double precision) RETURNS integer STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1 * (1 + (2 * pg_catalog.random() - 1) * $2)';
CREATE FUNCTION anon.noise(noise_value bigint, ratio double precision) RETURNS bigint STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1 * (1 + (2 * pg_catalog.random() - 1) * $2)::numeric';
CREATE FUNCTION anon.noise(noise_value numeric, ratio double precision) RETURNS numeric STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1 * (1 + (2 * pg_catalog.random() - 1) * $2)::numeric';
CREATE FUNCTION anon.noise(noise_value double precision, ratio double precision) RETURNS double precision STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1 * (1 + (2 * pg_catalog.random() - 1) * $2)';
CREATE FUNCTION anon.dnoise(noise_value anyelement, noise_range interval) RETURNS anyelement STRICT PARALLEL SAFE LANGUAGE sql
    AS 'SELECT $1 + (2 * pg_catalog.random() - 1) * $2';

-- Pseudonyms

CREATE FUNCTION anon._pseudonym(kind text, seed anyelement, salt text) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT pg_catalog._anon_pseudonym($1, $2, $3, pg_catalog.current_setting('anon.salt', true))$$;
CREATE FUNCTION anon.pseudo_city(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('city', $1, $2)$$;
CREATE FUNCTION anon.pseudo_company(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('company', $1, $2)$$;
CREATE FUNCTION anon.pseudo_country(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('country', $1, $2)$$;
CREATE FUNCTION anon.pseudo_email(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('email', $1, $2)$$;
CREATE FUNCTION anon.pseudo_first_name(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('first name', $1, $2)$$;
CREATE FUNCTION anon.pseudo_iban(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('iban', $1, $2)$$;
CREATE FUNCTION anon.pseudo_last_name(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('last name', $1, $2)$$;
CREATE FUNCTION anon.pseudo_siret(seed anycompatible, salt text DEFAULT NULL) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('siret', $1, $2)$$;
CREATE FUNCTION anon.pseudo_uuid(seed anycompatible, salt text DEFAULT NULL) RETURNS uuid STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('uuid', $1, $2)::pg_catalog.uuid$$;
CREATE FUNCTION anon.hash(seed anycompatible) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT anon._pseudonym('hash', $1, NULL)$$;
CREATE FUNCTION anon.pseudo_shift(id bigint) RETURNS bigint STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT $1 + anon._pseudonym('offset', true, 'shift')::bigint$$;
CREATE FUNCTION anon.pseudo_xor(id bigint) RETURNS bigint STABLE PARALLEL SAFE LANGUAGE sql
    AS $$SELECT $1 # anon._pseudonym('offset', true, 'xor')::bigint$$;
CREATE FUNCTION anon.digest(seed text, salt text, algorithm text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
    AS $$SELECT pg_catalog.encode(digest($1 || $2, $3), 'hex')$$;

-- Parts of values

CREATE FUNCTION anon.partial(ov text, prefix integer, padding text, suffix integer) RETURNS text IMMUTABLE STRICT PARALLEL SAFE
    LANGUAGE sql AS 'SELECT pg_catalog.left($1, greatest($2, 0)) || $3 || pg_catalog.right($1, greatest($4, 0))';
CREATE FUNCTION anon.partial_email(ov text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql AS $$
    SELECT pg_catalog.left(pg_catalog.split_part($1, '@', 1), 2) || '******@' || pg_catalog.left(pg_catalog.split_part($1, '@', 2), 2)
        || '******' || coalesce(pg_catalog.substring($1, '@.*(\.[^.@]*)$'), '') $$;
CREATE FUNCTION anon.ternary(condition boolean, then_val anycompatible, else_val anycompatible) RETURNS anycompatible
    IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT CASE WHEN $1 THEN $2 ELSE $3 END';

-- Built-in functions, for rules that were written where Anonymizer does not trust pg_catalog

CREATE FUNCTION anon.concat(text, text) RETURNS text STABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.concat($1, $2)';
CREATE FUNCTION anon.date_part(text, timestamp) RETURNS double precision IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.date_part($1, $2)';
CREATE FUNCTION anon.date_trunc(text, timestamp) RETURNS timestamp IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.date_trunc($1, $2)';
CREATE FUNCTION anon.left(text, integer) RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.left($1, $2)';
CREATE FUNCTION anon.length(text) RETURNS integer IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.length($1)';
CREATE FUNCTION anon.lower(text) RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.lower($1)';
CREATE FUNCTION anon.make_date(integer, integer, integer) RETURNS date IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.make_date($1, $2, $3)';
CREATE FUNCTION anon.md5(text) RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.md5($1)';
CREATE FUNCTION anon.right(text, integer) RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.right($1, $2)';
CREATE FUNCTION anon.substr(text, integer, integer) RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.substr($1, $2, $3)';
CREATE FUNCTION anon.upper(text) RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql AS 'SELECT pg_catalog.upper($1)';
