"""Gets tokens by the device flow, and logs in with libpq 18's OAUTHBEARER."""

import ctypes
import json
import os
import ssl
import urllib.parse
import urllib.request
from collections.abc import Callable
from ctypes import c_char_p, c_int, c_void_p
from typing import Any

from servers import HOST, ISSUER, POSTGRES_BIN, run

# The values of PGauthData in libpq-fe.h.
PROMPT_DEVICE, BEARER_TOKEN = 0, 1
Hook = ctypes.CFUNCTYPE(c_int, c_int, c_void_p, c_void_p)


class BearerRequest(ctypes.Structure):
    _fields_ = [("discovery", c_char_p), ("scope", c_char_p), ("resume", c_void_p), ("cleanup", c_void_p), ("token", c_char_p)]


class DevicePrompt(ctypes.Structure):
    _fields_ = [("address", c_char_p), ("code", c_char_p)]


def fetch(url: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> Any:
    tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile="ca.crt"))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls)
    with opener.open(urllib.request.Request(url, body, headers or {}), timeout=90) as response:
        return json.load(response)


def approve(code: str) -> None:
    fetch(f"{ISSUER}/approve?code={code}", b"")


def device_token(discovery: str = f"{ISSUER}/.well-known/openid-configuration", scope: str = "sql") -> str:
    endpoints = fetch(discovery)

    def post(endpoint: str, **form: str) -> Any:
        return fetch(endpoints[endpoint], urllib.parse.urlencode(form | {"client_id": "terminal"}).encode())

    codes = post("device_authorization_endpoint", scope=scope)
    approve(codes["user_code"])
    grant = "urn:ietf:params:oauth:grant-type:device_code"
    return str(post("token_endpoint", grant_type=grant, device_code=codes["device_code"])["access_token"])


def has_device_flow() -> bool:
    return "--with-libcurl" in run(POSTGRES_BIN / "pg_config", "--configure")


def log_in(port: int, user: str, get_token: Callable[[str, str], str] | None, issuer: str = ISSUER) -> str:
    """Returns SYSTEM_USER or the error. `get_token` receives the server's discovery address and scope; without it, libpq runs its own flow."""
    libpq = ctypes.CDLL(str(POSTGRES_BIN.parent / "lib" / "libpq.so.5"))
    libpq.PQconnectdb.restype = libpq.PQexec.restype = c_void_p
    libpq.PQerrorMessage.restype = libpq.PQgetvalue.restype = c_char_p
    token = ctypes.create_string_buffer(1 << 17)

    def supply(kind: int, _connection: int, data: int) -> int:
        if kind == PROMPT_DEVICE:
            approve(DevicePrompt.from_address(data).code.decode())
        elif kind == BEARER_TOKEN and get_token:
            request = BearerRequest.from_address(data)
            token.value = get_token(request.discovery.decode(), request.scope.decode()).encode()
            request.token = ctypes.addressof(token)
        else:
            return 0
        return 1

    hook = Hook(supply)
    libpq.PQsetAuthDataHook(hook)
    if not get_token:
        # libpq 18 accepts a private authority only in this mode.
        os.environ.update(PGOAUTHDEBUG="UNSAFE", PGOAUTHCAFILE="ca.crt")
    options = f"host={HOST} port={port} user={user} dbname=postgres sslmode=verify-full sslrootcert=ca.crt connect_timeout=60"
    connection = c_void_p(libpq.PQconnectdb(f"{options} require_auth=oauth oauth_issuer={issuer} oauth_client_id=terminal".encode()))
    if libpq.PQstatus(connection) == 0:
        answer: bytes = libpq.PQgetvalue(c_void_p(libpq.PQexec(connection, b"select system_user")), 0, 0)
    else:
        answer = libpq.PQerrorMessage(connection)
    libpq.PQfinish(connection)
    return answer.decode()
