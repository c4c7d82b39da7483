"""TLS and logins."""

from __future__ import annotations

import asyncio
import base64
import math
import pathlib
import time
from collections.abc import Callable
from dataclasses import dataclass

import grpc

from ._errors import UnavailableError, invalid, log
from ._options import Path
from ._runtime import first_of, runtime

Metadata = tuple[tuple[str, str], ...]

TOKEN_RENEWAL_SECONDS = 60
TOKEN_WAIT_SECONDS = 10
# A call of the token function that hangs must not keep later calls from succeeding.
TOKEN_ABANDON_SECONDS = 30


@dataclass(repr=False, kw_only=True)
class Security:
    """How a client verifies brokers and identifies itself."""

    tls: bool = False
    ca_file: Path | None = None
    cert_file: Path | None = None
    key_file: Path | None = None
    server_name: str | None = None
    user: str | None = None
    password: str | None = None
    token: str | Callable[[], str] | None = None
    client_id: str | None = None

    def __post_init__(self) -> None:
        if bool(self.user) != bool(self.password):
            raise invalid("only one of user and password is set; set both")
        if bool(self.cert_file) != bool(self.key_file):
            raise invalid("only one of cert_file and key_file is set; set both")
        if self.user and self.token:
            raise invalid("both user and token are set; set only one")
        self.tls = any((self.tls, self.ca_file, self.cert_file, self.server_name, self.user, self.token))
        self._pem = self._read_files()
        self._authorization = ""
        self._renew_at = -math.inf
        self._renewal_problem = "has not returned"
        if self.user:
            self._authorization = (
                "Basic " + base64.b64encode(f"{self.user}:{self.password}".encode()).decode()
            )
        elif self.token and isinstance(self.token, str):
            self._authorization = f"Bearer {self.token.strip()}"

    def begin(self) -> None:
        """Sets the state that belongs to one process."""
        self._renewal: asyncio.Task[None] | None = None

    def _read_files(self) -> list[bytes | None]:
        paths = (self.ca_file, self.key_file, self.cert_file)
        return [pathlib.Path(path).read_bytes() if path else None for path in paths]

    def channel_credentials(self) -> grpc.ChannelCredentials | None:
        """Reads the files again, because certificates are renewed while a process runs."""
        try:
            self._pem = self._read_files()
        except OSError as error:
            log.warning("keeping the previous certificates: %s", error)
        return grpc.ssl_channel_credentials(*self._pem) if self.tls else None

    def stub_credentials(self) -> grpc.ChannelCredentials | None:
        """Returns credentials that include the login, for the application's own calls."""
        tls = self.channel_credentials()
        login = grpc.metadata_call_credentials(_LoginPlugin(self))
        return tls and grpc.composite_channel_credentials(tls, login)

    async def metadata(self) -> Metadata:
        """Returns the headers of a call. The old token stays in use while a new one is fetched."""
        if callable(self.token):
            if self._renewal is None and time.monotonic() >= self._renew_at:
                self._renewal = asyncio.create_task(self._renew(self.token))
            if self._renewal is not None and not self._authorization:
                await first_of(self._renewal, timeout=TOKEN_WAIT_SECONDS)
            if not self._authorization:
                error = UnavailableError(
                    "SASL_AUTHENTICATION_FAILED", f"the token function {self._renewal_problem}"
                )
                error.was_refused = True
                raise error
        headers = {"authorization": self._authorization, "tidemark-client-id": self.client_id}
        return tuple((name, value) for name, value in headers.items() if value)

    async def _renew(self, fetch: Callable[[], str]) -> None:
        try:
            fetching = asyncio.wrap_future(runtime.in_thread(fetch))
            token = (await asyncio.wait_for(fetching, TOKEN_ABANDON_SECONDS)).strip()
            if not (token and token.isascii() and token.isprintable()):
                raise ValueError("the token is empty, or has characters other than printable ASCII")
            self._authorization = "Bearer " + token
            self._renew_at = time.monotonic() + TOKEN_RENEWAL_SECONDS
        except Exception as error:
            log.warning("the token function has failed", exc_info=error)
            self._renewal_problem = f"has raised {error!r}"
            self._renew_at = time.monotonic() + 1
        finally:
            self._renewal = None

    def discard_token(self) -> bool:
        """Forgets a rejected token. Returns False if there is no way to get another one."""
        if callable(self.token):
            self._authorization, self._renew_at = "", -math.inf
        return callable(self.token)


class _LoginPlugin(grpc.AuthMetadataPlugin):
    def __init__(self, security: Security) -> None:
        self._security = security

    def __call__(self, context: grpc.AuthMetadataContext, callback: grpc.AuthMetadataPluginCallback) -> None:
        callback(runtime.submit(self._security.metadata()).result(), None)
