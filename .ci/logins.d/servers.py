"""Starts and stops the servers of .ci/logins. All their files are in the current folder."""

import base64
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psycopg
from cryptography.hazmat.primitives.asymmetric import rsa
from jwt.algorithms import RSAAlgorithm

PROGRAM, FOLDER, POSTGRES_BIN = (Path(os.environ[name]) for name in ("SEXTANT_PROGRAM", "SEXTANT_LOGINS", "PG18_BIN"))
HOST, VOLUME = "127.0.0.1", "logins"
BASE = int(os.environ.get("SEXTANT_BASE_PORT", "25100"))
ROUTER, READER, WEB, POSTGRES, LDAP, LDAPS, PROVIDER, FILES = range(BASE + 70, BASE + 78)
ENGINES = (BASE + 80, BASE + 81)
ISSUER, AUDIENCE = f"https://{HOST}:{PROVIDER}", f"db-{VOLUME}"
PEOPLE = "ou=people,dc=example,dc=com"
# Kinds of certificates that OpenLDAP accepts, and a strict verifier does not.
ODD_CERTIFICATES = ("self_signed", "common_name", "version_1")
# The password of each person in the directory.
PASSWORDS = {"ann": "secret", "zoë": "pä ss,*()\\'\"", "a,b+c": "secret", "st*r(1)": "secret", "twin": "secret"}


def run(*command: object, **options: Any) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=120, check=False, **options)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} failed: {done.stdout}{done.stderr}")
    return str(done.stdout).strip()


def wait_until(what: str, is_done: Callable[[], object], seconds: float = 60) -> None:
    deadline, last = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if is_done():
                return
        except (OSError, psycopg.OperationalError) as error:
            last = error
        time.sleep(0.2)
    raise TimeoutError(f"waited {seconds} s for {what}; the last error was {last}")


def accepts(port: int) -> bool:
    with socket.create_connection((HOST, port)):
        return True


def connect(port: int, user: str = "postgres", password: str = "", **options: Any) -> psycopg.Connection[Any]:
    defaults: dict[str, Any] = {"host": HOST, "dbname": "postgres", "sslmode": "verify-full", "sslrootcert": "ca.crt", "connect_timeout": 30}
    return psycopg.connect(port=port, user=user, password=password, autocommit=True, **(defaults | options))


def query(port: int, statement: str, user: str = "postgres", password: str = "") -> Any:
    """Runs a statement in a new session, and returns its first value."""
    with connect(port, user, password) as session:
        cursor = session.execute(statement)
        return next(iter(cursor))[0] if cursor.description else None


def jwk(key: rsa.RSAPrivateKey | rsa.RSAPublicKey, name: str) -> dict[str, Any]:
    return RSAAlgorithm.to_jwk(key, as_dict=True) | {"kid": name, "key_ops": ["sign", "verify"]}


def make_certificates() -> None:
    """Makes an authority, the certificate of all servers, and those of ODD_CERTIFICATES. directory.crt verifies them all."""
    new = ["openssl", "req", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    host, address = f"-subj /CN={HOST}", f"-addext subjectAltName=IP:{HOST}"
    signed = "-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE"
    kinds = {"ca": "-subj /CN=ca", "self_signed": f"{host} {address}", "server": f"{host} {address} {signed}", "common_name": f"{host} {signed}"}
    for name, options in kinds.items():
        run(*new, *f"-x509 -days 30 {options} -keyout {name}.key -out {name}.crt".split())
    request = run(*new, *f"{host} -keyout version_1.key".split())
    run("openssl", "x509", "-req", "-days", "30", "-CA", "ca.crt", "-CAkey", "ca.key", "-out", "version_1.crt", input=request)
    run(*new, "-x509", "-days", "30", "-subj", "/CN=stranger", "-keyout", "stranger.key", "-out", "stranger.crt")
    Path("directory.crt").write_text(Path("ca.crt").read_text() + Path("self_signed.crt").read_text())


def directory_entries() -> Iterator[dict[str, str]]:
    yield {"dn": "dc=example,dc=com", "objectClass": "domain", "dc": "example"}
    yield {"dn": PEOPLE, "objectClass": "organizationalUnit", "ou": "people"}
    person = {"objectClass": "inetOrgPerson", "cn": "someone", "sn": "someone", "userPassword": "secret"}
    yield {"dn": "uid=twin,dc=example,dc=com", "uid": "twin"} | person
    for name, password in PASSWORDS.items():
        escaped = name.replace(",", "\\,").replace("+", "\\+")
        yield {"dn": f"uid={escaped},{PEOPLE}", "uid": name} | person | {"userPassword": password}


def ldif(entry: dict[str, str]) -> str:
    return "".join(f"{name}:: {base64.b64encode(value.encode()).decode()}\n" for name, value in entry.items())


class Servers:
    def __init__(self, stack: ExitStack) -> None:
        self.stack = stack
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.keys: dict[str, rsa.RSAPrivateKey] = {}

    def start(self, name: str, port: int, *command: object, **options: Any) -> None:
        with open(FOLDER / "logs" / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen([str(word) for word in command], stdout=log, stderr=log, **options)
        self.stack.callback(self.kill, name)
        wait_until(name, lambda: accepts(port))

    def kill(self, name: str) -> None:
        self.processes[name].kill()
        self.processes[name].wait()

    def start_provider(self, *key_names: str) -> None:
        """Starts the provider anew. It publishes these keys, and signs with the first."""
        if "provider" in self.processes:
            self.kill("provider")
        for name in key_names:
            self.keys.setdefault(name, rsa.generate_private_key(65537, 2048))
        Path("keys.json").write_text(json.dumps({"keys": [jwk(self.keys[name], name) for name in key_names]}))
        self.start("provider", PROVIDER, "node", FOLDER / "provider.mjs", PROVIDER, AUDIENCE)

    def start_directory(self, certificate: str = "server") -> None:
        """Starts slapd anew, with this certificate."""
        # With bind_anon_dn, a bind without a password succeeds, as it does in Active Directory.
        settings = [f"include /etc/ldap/schema/{name}.schema" for name in ("core", "cosine", "inetorgperson")]
        settings += ["modulepath /usr/lib/ldap", "moduleload back_mdb", "allow bind_anon_dn"]
        settings += [f"TLSCertificateFile {certificate}.crt", f"TLSCertificateKeyFile {certificate}.key"]
        settings += ["database mdb", "suffix dc=example,dc=com", "directory directory", "dbnosync"]
        Path("slapd.conf").write_text("\n".join(settings) + "\n")
        if "slapd" in self.processes:
            self.kill("slapd")
        else:
            Path("directory").mkdir()
            run("/usr/sbin/slapadd", "-f", "slapd.conf", input="\n".join(map(ldif, directory_entries())))
        self.start("slapd", LDAP, "/usr/sbin/slapd", "-d", "stats", "-f", "slapd.conf", "-h", f"ldap://{HOST}:{LDAP} ldaps://{HOST}:{LDAPS}")

    def start_postgres(self, rules: list[str]) -> None:
        # PostgreSQL refuses to run as root.
        user = "postgres" if os.getuid() == 0 else None
        Path("postgres").mkdir()
        shutil.chown("postgres", user or os.getuid())
        run(POSTGRES_BIN / "initdb", "-N", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--locale", "C", "postgres", user=user)
        for name in ("server.crt", "server.key"):
            shutil.chown(shutil.copy(name, "postgres"), user or os.getuid())
        write_rules("postgres/pg_hba.conf", rules)
        control = (POSTGRES_BIN / "pg_ctl", "-D", "postgres", "-l", "postgres/log")
        environment = os.environ | {"LDAPTLS_CACERT": os.path.abspath("directory.crt")}
        run(*control, "start", "-o", f"-h {HOST} -p {POSTGRES} -k '' -c fsync=off -c ssl=on", user=user, env=environment)
        self.stack.callback(run, *control, "stop", "-m", "immediate", user=user)

    def start_sextant(self, rules: list[str]) -> None:
        """Starts a writer, a replica and a router with a pool of one connection, on the storage of `sextant dev`."""
        write_rules("pg_hba.conf", rules)
        self.stack.callback(lambda: subprocess.run([PROGRAM, "dev", "stop", "--data", "cluster"], capture_output=True, check=False))
        run(PROGRAM, "dev", "--detach", "--no-archive", "--data", "cluster", "--base-port", BASE)
        common = [f"--meta={HOST}:{BASE + offset}" for offset in (11, 12, 13)]
        common += [f"--volume={VOLUME}", "--ssl-cert-file=server.crt", "--ssl-key-file=server.key"]
        for tier, port in enumerate(ENGINES):
            options = f"--listen={HOST}:{port} --http={HOST}:{port + 10} --instance=logins-{tier} --tier={tier} --hba-file=pg_hba.conf"
            options += f" --proxy-protocol-networks={HOST} --cache-bytes={64 << 20}"
            self.start(f"engine-{tier}", port, PROGRAM, "engine", *common, *options.split())
            wait_until("an engine", partial(query, port, "select true"))
        options = f"--listen={HOST}:{ROUTER} --listen-reader={HOST}:{READER} --listen-web={HOST}:{WEB} --http={HOST}:{BASE + 99}"
        options += " --proxy-protocol --pool-size=1 --hold-ms=60000"
        self.start("router", ROUTER, PROGRAM, "router", *common, *options.split())


def write_rules(path: str, rules: list[str]) -> None:
    Path(path).write_text("".join(f"{rule}\n" for rule in ["host all postgres all trust", *rules]))


@contextmanager
def servers() -> Iterator[Servers]:
    """Changes into a temporary folder. Afterwards, stops all servers and removes it."""
    shutil.rmtree(FOLDER / "logs", ignore_errors=True)
    (FOLDER / "logs").mkdir()
    with ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory()))
        os.chmod(".", 0o755)
        make_certificates()
        yield Servers(stack)
