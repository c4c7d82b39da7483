"""What the library must know about the programs that it runs in. It imports none of them."""

from __future__ import annotations

import contextlib
import itertools
import signal
import sys
import traceback
from collections.abc import Callable
from typing import Any

from ._errors import invalid

_interpreter: Any = None
with contextlib.suppress(ImportError, AttributeError):  # Some builds of Python lack ctypes.
    import ctypes

    _interpreter = ctypes.pythonapi

_kept: list[object] = []


def keep_for_ever(value: object) -> None:
    """Prevents the finalization of a value, even when the interpreter clears its modules at the exit."""
    _kept.append(value)
    if _interpreter:
        _interpreter.Py_IncRef(ctypes.py_object(value))


def has_native_handler(number: signal.Signals) -> bool:
    """Whether C code has installed a handler, as uWSGI does. Python could not restore that handler."""
    known = signal.getsignal(number)
    if known == signal.SIG_DFL and _interpreter:
        return bool(_interpreter.PyOS_getsig(int(number)))
    return known is None


def is_from_signal_handler(error: BaseException) -> bool:
    """Python calls a signal handler from the interrupted frame, and passes that frame as an argument."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    for caller, frame in itertools.pairwise(frames):
        for value in frame.f_locals.values():
            if any(each is caller for each in (value if type(value) is tuple else [value])):
                return True
    return False


def may_fork_silently() -> bool:
    """Whether the host forks without calling the hooks of `os.register_at_fork`."""
    return "uwsgi" in sys.modules


def is_jupyter() -> bool:
    return "ipykernel" in sys.modules


def require_real_threads() -> None:
    """A call of gRPC in a green thread would block all others, including the timer of its time limit."""
    gevent, eventlet = sys.modules.get("gevent.monkey"), sys.modules.get("eventlet.patcher")
    if (gevent and gevent.is_module_patched("threading")) or (
        eventlet and eventlet.is_monkey_patched("thread")
    ):
        raise invalid(
            "gevent or eventlet has replaced the threads of this process, and gRPC needs real ones; "
            "use gunicorn's --worker-class=gthread or sync, or Celery's --pool=prefork or threads"
        )


def refuse_trio() -> None:
    """Trio would refuse to wait for a call only after the call has begun."""
    sniffio = sys.modules.get("sniffio")
    if sniffio and sniffio.thread_local.name == "trio":
        raise invalid(
            "tidemark.aio needs asyncio, but trio is running; "
            "use tidemark.connect, and make its calls with trio.to_thread.run_sync"
        )


def call_when_celery_child_exits(hook: Callable[[], None]) -> None:
    """The children of Celery's prefork pool end with `os._exit`, which runs no exit hook of Python."""
    if signals := sys.modules.get("celery.signals"):
        signals.worker_process_shutdown.connect(lambda **_: hook(), weak=False, dispatch_uid="tidemark")
