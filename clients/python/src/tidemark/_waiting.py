"""How the two interfaces wait for work in the library's loop."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from typing import TypeVar

from ._hosts import is_jupyter
from ._signals import result_of, waking_loop

T = TypeVar("T")


def wait(future: Future[T]) -> T:
    try:
        return result_of(future)
    finally:
        future.cancel()  # Ctrl-C has interrupted the wait if the future is still pending.


async def wait_async(future: Future[T]) -> T:
    if is_jupyter():  # Its handler for an interrupt does not wake an idle loop.
        with waking_loop():
            return await asyncio.wrap_future(future)
    return await asyncio.wrap_future(future)
