"""The keyword options of `connect`. They name Middleware, whose module builds on the other options."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypedDict

from ._middleware import Middleware
from ._options import Path


class ConnectOptions(TypedDict, total=False):
    """The options of `connect`. Durations are in seconds."""

    tls: bool
    """Use TLS. A certificate, a login or `server_name` implies it."""
    ca_file: Path | None
    """The PEM file of the authority that has signed the brokers' certificates."""
    cert_file: Path | None
    """The PEM file of a client certificate. It needs `key_file`, and is read again for new connections."""
    key_file: Path | None
    server_name: str | None
    """The name that the brokers' certificates must have, if it is not the host of their address."""
    user: str | None
    """The name for a login with `password`. It excludes `token`."""
    password: str | None
    token: str | Callable[[], str] | None
    """A function is called in a thread, when its token is a minute old or was rejected."""
    client_id: str | None
    """It names the client in quotas."""
    namespace: str | None
    """It is put before the names of topics, queues and groups, with a dot."""
    send_timeout: float
    """How long a call keeps trying, from 0.1 to a day.

    The default is 120, for which topics remember record IDs.
    """
    shutdown_timeout: float
    """How long a shutdown lets running handlers finish, up to 7 days. The default is 30."""
    transaction_prefix: str | None
    """It begins the transactional IDs, to which ACLs apply. The default is "tidemark-USER/"."""
    middleware: Sequence[Middleware]
    """It wraps every send and every call of a handler. The first one is the outermost."""
