"""How the two interfaces wait for work in the library's loop."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from typing import TypeVar

from ._errors import timed_out
from ._hosts import is_jupyter
from ._runtime import runtime
from ._signals import result_of, waking_loop

T = TypeVar("T")


def wait(future: Future[T]) -> T:
    # The garbage collector can run a finalizer in the library's loop, which cannot wait for itself.
    if runtime.process.is_in_loop:
        raise timed_out(
            "the call cannot wait in the library's own thread, and may still take effect; "
            "to learn its outcome, make it outside a finalizer such as __del__"
        )
    try:
        return result_of(future)
    finally:
        future.cancel()  # Ctrl-C has interrupted the wait if the future is still pending.


async def wait_async(future: Future[T]) -> T:
    if is_jupyter():  # Its handler for an interrupt does not wake an idle loop.
        with waking_loop():
            return await asyncio.wrap_future(future)
    return await asyncio.wrap_future(future)
