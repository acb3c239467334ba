-- Adds the kinds of objects that only versions after 15 have.

CREATE EXTENSION btree_gist;
CREATE TABLE quays (
    id int CONSTRAINT berth_has_id NOT NULL,
    open daterange,
    name text COLLATE pg_c_utf8,
    metres int CHECK (metres > 0) NOT ENFORCED,
    feet numeric GENERATED ALWAYS AS (metres / 0.3048),
    PRIMARY KEY (id, open WITHOUT OVERLAPS)
);
CREATE TABLE moorings (
    berth int,
    stay daterange,
    ship_id int REFERENCES ships NOT ENFORCED,
    notice interval DEFAULT 'infinity',
    FOREIGN KEY (berth, PERIOD stay) REFERENCES quays (id, PERIOD open)
);
INSERT INTO quays VALUES (1, '[2027-01-01,)', 'Nord', 120);
INSERT INTO moorings VALUES (1, '[2027-02-01,2027-03-01)', NULL), (1, '[2027-04-01,2027-05-01)', 999);
ALTER TABLE moorings ADD CONSTRAINT has_ship NOT NULL ship_id NOT VALID, ADD NOT NULL stay NO INHERIT;
CREATE VIEW long_quays AS SELECT id, feet FROM quays WHERE metres > 1_00;
GRANT MAINTAIN ON quays TO purser;
GRANT pg_maintain TO purser WITH INHERIT FALSE;
ANALYZE;
