"""The checks of .ci/logins. Arguments select some of them by name."""

import hmac
import json
import os
import signal
import socket
import struct
import sys
import time
import traceback
from pathlib import Path
from typing import Any

import jwt
import oauth
import psycopg
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from jwt.utils import base64url_encode
from psycopg import sql
from servers import (
    AUDIENCE,
    ENGINES,
    FILES,
    FOLDER,
    HOST,
    ISSUER,
    LDAP,
    LDAPS,
    ODD_CERTIFICATES,
    PASSWORDS,
    PEOPLE,
    POSTGRES,
    POSTGRES_BIN,
    READER,
    ROUTER,
    WEB,
    Servers,
    connect,
    jwk,
    query,
    run,
    servers,
    wait_until,
)

ADA, REFUSED = "jwt:ada@example.com", "refused"
LEEWAY_S = 60
# Less than the five seconds for which an engine waits for a provider.
AT_ONCE_S = 4
TOKENS = f"audience=db-$volume scope=sql map=sso claims=tenant issuer={ISSUER}"
TOKEN_RULES = [
    f"hostssl all app all jwt {TOKENS} jwks_ca_file=ca.crt",
    f"hostssl all staff all oauth {TOKENS} jwks_ca_file=ca.crt",
    f"hostssl all distrustful all jwt {TOKENS} jwks_ca_file=stranger.crt",
    f"host all small_keys all jwt {TOKENS} jwks_url=http://{HOST}:{FILES}/small.json",
    f"hostssl all large_keys all jwt {TOKENS} jwks_url=http://{HOST}:{FILES}/large.json",
]
SERVER, BIND, SEARCH = f"ldapserver={HOST} ldapport={LDAP}", f'ldapprefix="uid=" ldapsuffix=",{PEOPLE}"', 'ldapbasedn="dc=example,dc=com"'
# The options of the LDAP rule for each database.
DIRECTORIES = {
    "bind": f"{SERVER} {BIND}",
    "search": f"{SERVER} {SEARCH}",
    "account": f'{SERVER} {SEARCH} ldapbinddn="uid=ann,{PEOPLE}" ldapbindpasswd=secret ldapsearchfilter="(&(sn=someone)(uid=$username))"',
    "starttls": f"{SERVER} {BIND} ldaptls=1",
    "ldaps": f'ldapurl="ldaps://{HOST}:{LDAPS}/dc=example,dc=com?uid?sub"',
    "second_server": f'ldapserver="127.0.0.2 {HOST}" ldapport={LDAP} {BIND}',
}
LDAP_ROLES = [*PASSWORDS, "an*", "ann)(uid=ann", "nobody"]


def expect(what: object, actual: object, expected: object) -> None:
    if actual != expected:
        raise AssertionError(f"{what}: expected {expected!r}, but got {actual!r}")


def claims(**changes: object) -> dict[str, Any]:
    usual = {"iss": ISSUER, "aud": AUDIENCE, "sub": "ada@example.com", "scope": "sql", "exp": time.time() + 3600, "tenant": "a"}
    return {name: value for name, value in (usual | changes).items() if value is not None}


def sign(running: Servers, key: str = "first", **changes: object) -> str:
    return jwt.encode(claims(**changes), jwt.PyJWK(jwk(running.keys[key], key)), "RS256", {"kid": key})


def verdict(port: int, user: str, password: str, database: str = "postgres") -> str:
    """Returns SYSTEM_USER, or REFUSED if the server has refused the secret. Any other failure is an error."""
    try:
        with connect(port, user, password, dbname=database) as session:
            return str(next(session.execute("select system_user"))[0])
    except psycopg.OperationalError as error:
        if "authentication failed" not in str(error):
            raise
        return REFUSED


def raw_login(port: int, user: str, database: str, password: bytes, length: int) -> bytes:
    """Sends a password that no driver would, under a header that promises `length` bytes. Returns the type of the reply."""
    startup = f"\0\3\0\0user\0{user}\0database\0{database}\0\0".encode()
    with socket.create_connection((HOST, port), AT_ONCE_S) as stream, stream.makefile("rb") as replies:
        stream.sendall(struct.pack("!I", len(startup) + 4) + startup)
        expect("the challenge", replies.read(9), b"R\0\0\0\x08\0\0\0\x03")
        stream.sendall(b"p" + struct.pack("!I", length + 4) + password)
        return replies.read(1)


def ldap(_: Servers) -> None:
    cases = [("ann", "secret"), ("ann", "wrong"), ("ann", "*"), ("zoë", PASSWORDS["zoë"]), ("twin", "secret")]
    cases += [(name, "secret") for name in ("an*", "ann)(uid=ann", "nobody")]
    for database in DIRECTORIES:
        expect(database, verdict(POSTGRES, "ann", "secret", database), f"ldap:uid=ann,{PEOPLE}")
        for user, password in cases:
            expect((database, user, password), verdict(ROUTER, user, password, database), verdict(POSTGRES, user, password, database))
        for port in (POSTGRES, ENGINES[0], ROUTER):
            expect(f"an empty password for {database} at {port}", raw_login(port, "ann", database, b"\0", 1), b"E")
        # PostgreSQL refuses such names or leaves them unescaped.
        for user in ("a,b+c", "st*r(1)"):
            expect((database, user), verdict(ROUTER, user, "secret", database)[:9], "ldap:uid=")
    expect("a directory with an unknown authority", verdict(ROUTER, "ann", "secret", "postgres"), REFUSED)


def directory_certificates(running: Servers) -> None:
    refused = []
    for certificate in ODD_CERTIFICATES:
        running.start_directory(certificate)
        expect(f"{certificate} on PostgreSQL", verdict(POSTGRES, "ann", "secret", "starttls"), f"ldap:uid=ann,{PEOPLE}")
        if verdict(ROUTER, "ann", "secret", "starttls") == REFUSED:
            refused.append(certificate)
    expect("the refused certificates", refused, [])


def drivers(_: Servers) -> None:
    token = oauth.device_token()
    settings = {"PGHOST": HOST, "PGPORT": str(ROUTER), "PGUSER": "app", "PGDATABASE": "postgres", "PGPASSWORD": token}
    settings |= {"PGSSLMODE": "verify-full", "PGSSLROOTCERT": "ca.crt", "NODE_EXTRA_CA_CERTS": "ca.crt"}
    for command in [
        (POSTGRES_BIN / "psql", "-XAtwc", "select system_user"),
        ("java", "-cp", "/usr/share/java/postgresql.jar", Path(__file__).with_name("Login.java")),
        ("node", FOLDER / "login.mjs"),
    ]:
        expect(command[0], run(*command, env=os.environ | settings), ADA)
    for port in (*ENGINES, ROUTER, READER):
        expect(f"psycopg at {port}", verdict(port, "app", token), ADA)


def libpq(running: Servers) -> None:
    for port in (ENGINES[0], ROUTER):
        expect("a token from the hook", oauth.log_in(port, "staff", oauth.device_token), "oauth:ada@example.com")
        expect("a long token", oauth.log_in(port, "staff", lambda *_: sign(running, padding="x" * 48_000)), "oauth:ada@example.com")
        error = oauth.log_in(port, "staff", lambda *_: sign(running, scope="other"))
        expect(error, "OAuth bearer authentication failed" in error, True)
    if oauth.has_device_flow():
        expect("libpq's device flow", oauth.log_in(ROUTER, "staff", None), "oauth:ada@example.com")
    else:
        print("this libpq has no device flow of its own, so only the hook has run one")


def bad_tokens(running: Servers) -> None:
    valid, now = sign(running), time.time()
    header, payload, signature = valid.split(".")
    # PyJWT refuses to use a public key as a shared secret.
    public = running.keys["first"].public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    shared = base64url_encode(b'{"alg":"HS256","kid":"first"}') + b"." + payload.encode()
    tokens = {
        "expired": sign(running, exp=now - LEEWAY_S - 1),
        "without expiry": sign(running, exp=None),
        "not valid yet": sign(running, nbf=now + 3600),
        "another audience": sign(running, aud="db-main"),
        "another issuer": sign(running, iss=f"{ISSUER}/other"),
        "another scope": sign(running, scope="sqlite"),
        "an unmapped identity": sign(running, sub="ada@example.com.test"),
        "too many claims": sign(running, tenant="x" * 4096),
        "alg none": jwt.encode(claims(), "", "none"),
        "HS256 with the public key": (shared + b"." + base64url_encode(hmac.digest(public, shared, "sha256"))).decode(),
        "truncated": valid[:-4],
        "another payload": f"{header}.{sign(running, tenant='b').split('.')[1]}.{signature}",
    }
    for name, token in tokens.items():
        expect(name, verdict(ROUTER, "app", token), REFUSED)
    expect("an issuer with an unknown authority", verdict(ROUTER, "distrustful", valid), REFUSED)
    expect("the valid token", verdict(ROUTER, "app", valid), ADA)
    logs = "".join(path.read_text() for path in (FOLDER / "logs").iterdir())
    expect("tokens in the logs", [name for name, token in tokens.items() if token[-40:] in logs], [])


def limits(running: Servers) -> None:
    for port in (ENGINES[0], ROUTER):
        expect("a long token", verdict(port, "app", sign(running, padding="x" * 48_000)), ADA)
        for length in (70_000, 1 << 29):
            expect(f"the header of a token of {length} bytes at {port}", raw_login(port, "small_keys", "postgres", b"", length), b"E")
        try:
            connect(port, "app", sign(running, padding="x" * 50_000)).close()
        except psycopg.OperationalError:
            continue
        raise AssertionError(f"an oversized token was admitted at {port}")
    expect("a key set below the limit", verdict(ROUTER, "small_keys", sign(running)), ADA)
    began = time.monotonic()
    expect("an oversized key set", verdict(ROUTER, "large_keys", sign(running)), REFUSED)
    expect("its refusal came at once", time.monotonic() - began < AT_ONCE_S, True)
    expect("the log has the reason", "larger than the limit" in (FOLDER / "logs" / "engine-0.log").read_text(), True)


def rotation(running: Servers) -> None:
    old = oauth.device_token()
    running.start_provider("second", "first")
    new = oauth.device_token()
    expect("the new token's key", jwt.get_unverified_header(new)["kid"], "second")
    wait_until("the new key", lambda: verdict(ROUTER, "app", new) == ADA, 45)
    expect("a token of the previous key", verdict(ROUTER, "app", old), ADA)
    running.kill("provider")
    query(ROUTER, "select pg_reload_conf()")
    expect("a token during an outage", verdict(ROUTER, "app", new), ADA)
    running.start_provider("second")
    query(ROUTER, "select pg_reload_conf()")
    wait_until("the end of a withdrawn key", lambda: verdict(ROUTER, "app", old) == REFUSED, 20)
    expect("a token of the remaining key", verdict(ROUTER, "app", new), ADA)
    running.start_provider("first")
    query(ROUTER, "select pg_reload_conf()")
    wait_until("the first key", lambda: verdict(ROUTER, "app", old) == ADA, 20)


def failover(running: Servers) -> None:
    """Clients of one role share one connection, and keep their identities after their tokens and their writer have ended."""
    who = "select concat_ws(' ', system_user, sextant_jwt_claims() ->> 'tenant', (select string_agg(tenant, ',') from orders))"
    end = time.time() + 10
    tokens = {name: sign(running, sub=f"{name}@example.com", tenant=name, exp=end - LEEWAY_S) for name in "ab"}
    sessions = [(name, connect(port, "app", token)) for port in (ROUTER, READER) for name, token in tokens.items()]
    headers = {"Neon-Connection-String": f"postgresql://app@{HOST}/postgres", "Neon-Raw-Text-Output": "true", "Neon-Array-Mode": "true"}
    headers["Authorization"] = "Bearer " + sign(running, sub="c@example.com", tenant="c")

    def alternate() -> None:
        for _ in range(20):
            for name, session in sessions:
                expect("a session", next(session.execute(who))[0], f"jwt:{name}@example.com {name} {name}")
            response = oauth.fetch(f"https://{HOST}:{WEB}/sql", json.dumps({"query": who}).encode(), headers)
            expect("a request", response["rows"], [["jwt:c@example.com c c"]])

    alternate()
    expect("the writer's connections", len({next(session.execute("select pg_backend_pid()")) for _, session in sessions[:2]}), 1)
    time.sleep(max(0, end + 1 - time.time()))
    expect("a new login with the expired token", verdict(ROUTER, "app", tokens["a"]), REFUSED)
    alternate()
    running.kill("engine-0")
    wait_until("a new writer", lambda: query(ENGINES[1], "select not pg_is_in_recovery()"))
    alternate()
    expect("a write", sessions[0][1].execute("update orders set tenant = tenant").rowcount, 1)


def prepare(running: Servers) -> None:
    running.start_provider("first")
    running.start_directory()
    Path("files").mkdir()
    for name, size in (("small", 1_000_000), ("large", 1 << 20)):
        Path(f"files/{name}.json").write_text(json.dumps({"keys": [jwk(running.keys["first"].public_key(), "first")], "padding": "x" * size}))
    running.start("files", FILES, sys.executable, "-m", "http.server", "--bind", HOST, "--directory", "files", FILES)
    rules = {name: f"host {name} all all ldap {options}" for name, options in DIRECTORIES.items()}
    running.start_postgres(list(rules.values()))
    # PostgreSQL has no option for the directory's authority, and reads it from its environment.
    for name in ("starttls", "ldaps"):
        rules[name] += " ldapcafile=directory.crt"
    Path("pg_ident.conf").write_text("sso /^.*@example\\.com$ all\n")
    running.start_sextant([*TOKEN_RULES, *rules.values(), f"host all all all ldap {DIRECTORIES['ldaps']} ldapcafile=stranger.crt"])
    for port in (POSTGRES, ROUTER):
        with connect(port) as session:
            for name in [*LDAP_ROLES, *(rule.split()[2] for rule in TOKEN_RULES)]:
                session.execute(sql.SQL("create role {} login").format(sql.Identifier(name)))
            for name in DIRECTORIES:
                session.execute(f"create database {name}")
    query(
        ROUTER,
        """create table orders (tenant) as values ('a'), ('b'), ('c');
        alter table orders enable row level security; grant select, update on orders to app;
        create policy own on orders using (tenant = (select sextant_jwt_claims() ->> 'tenant'))""",
    )
    wait_until("the replica", lambda: query(ENGINES[1], "select to_regclass('orders')"))


def main() -> int:
    # The last check kills the first engine.
    checks = {check.__name__: check for check in (ldap, directory_certificates, drivers, libpq, bad_tokens, limits, rotation, failover)}
    if unknown := set(sys.argv[1:]) - set(checks):
        sys.exit(f"logins: unknown checks {sorted(unknown)}; the checks are: {' '.join(checks)}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("logins: terminated"))
    status = 0
    with servers() as running:
        prepare(running)
        for name in (name for name in checks if name in (sys.argv[1:] or checks)):
            began = time.monotonic()
            try:
                checks[name](running)
                print(f"{name} passed in {time.monotonic() - began:.0f} s", flush=True)
            except Exception:  # noqa: BLE001 - One failed check does not stop the others.
                print(f"{traceback.format_exc()}{name} FAILED; see {FOLDER / 'logs'}", flush=True)
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
