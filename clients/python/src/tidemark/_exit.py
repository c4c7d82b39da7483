"""Stores what open clients still hold when the process exits."""

from __future__ import annotations

import atexit
import threading
from concurrent import futures

from ._errors import log
from ._runtime import runtime
from ._session import CLEANUP_SECONDS, open_sessions


def drain_producers() -> None:
    """Leaves the clients open, because other threads of the application may still be using them."""
    drains = [
        (producer, runtime.submit(producer.drain(session.shutdown_timeout)))
        for session in open_sessions()
        for producer in list(session.producers)
    ]
    for producer, drain in drains:
        if not drain.result():
            text = "the process is exiting, and %s may lose %d unconfirmed record(s)"
            log.error(text, producer.subject, producer.unconfirmed())
    futures.wait([runtime.process.log_relay.written], CLEANUP_SECONDS)


def _close_clients() -> None:
    if runtime.process.is_idle:
        return  # Nothing is left to close, and Python 3.12 could not start the loop's thread any more.
    for closing in [session.close(None) for session in open_sessions()]:
        if error := closing.exception():
            log.error("a client was closed at the exit: %s", error)


# The first hook runs while gRPC can still start threads, and also in the children of `multiprocessing`.
getattr(threading, "_register_atexit", atexit.register)(drain_producers)
atexit.register(_close_clients)
