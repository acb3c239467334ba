"""psycopg 3 and its libpq over TLS: who the server is, a password bound to its certificate, and what a wrong one gets."""

import os

import psycopg

with psycopg.connect(dbname="postgres") as db:
    user, ssl = db.execute("SELECT current_user, current_setting('ssl')").fetchone()
    assert (user, ssl) == ("guest", "on"), (user, ssl)
    assert db.pgconn.ssl_in_use

for wrong, says in [
    ({"password": "wrong"}, "password authentication failed"),
    ({"user": "nobody"}, "no pg_hba.conf entry"),
    ({"sslmode": "disable", "channel_binding": "prefer"}, "no encryption"),
]:
    try:
        psycopg.connect(dbname="postgres", **wrong)
    except psycopg.OperationalError as error:
        assert says in str(error), error
    else:
        raise AssertionError(f"{wrong} was let in at {os.environ['PGPORT']}")
