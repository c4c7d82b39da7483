"""Does for a handler what Django does for a request: it replaces database connections that have ended.

Without this, a thread would keep a broken connection for ever, and fail every later record or job.
"""

from __future__ import annotations

import importlib
import sys
from typing import Any

from ._errors import log


def uses_databases() -> bool:
    """Another thread may be in the middle of importing Django, so only the last name of the module counts."""
    is_loaded = hasattr(sys.modules.get("django.db"), "close_old_connections")
    return is_loaded and bool(sys.modules["django.conf"].settings.configured)


def is_lazy_text(value: object) -> bool:
    """Recognizes the result of `gettext_lazy` or `reverse_lazy`. A lazy value has the methods of its type."""
    lazy = getattr(sys.modules.get("django.utils.functional"), "Promise", ())
    return isinstance(value, lazy) and hasattr(value, "casefold")


def _open_connections() -> list[Any]:
    """Returns the connections of this thread. One inside a transaction belongs to the code that began it."""
    connections = sys.modules["django.db"].connections.all()
    return [each for each in connections if each.connection is not None and not each.in_atomic_block]


def close_broken_connections() -> None:
    """Tests each open connection, so that a restart of the database costs no attempt."""
    try:
        for connection in _open_connections():
            if not connection.is_usable():
                connection.close()
    except Exception:
        log.warning("a database connection of Django could not be checked", exc_info=True)


def close_old_connections() -> None:
    """Applies CONN_MAX_AGE, and returns connections to their pool."""
    try:
        sys.modules["django.db"].close_old_connections()
    except Exception:
        log.warning("a database connection of Django could not be closed", exc_info=True)


async def close_broken_shared_connections() -> None:
    """The queries of all async handlers share one thread, so a working connection may be in use."""
    await importlib.import_module("asgiref.sync").sync_to_async(close_broken_connections)()
