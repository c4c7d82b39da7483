"""How the two interfaces wait for work in the library's loop."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from typing import TypeVar

from ._signals import result_of

T = TypeVar("T")


def wait(future: Future[T]) -> T:
    try:
        return result_of(future)
    finally:
        future.cancel()  # Ctrl-C has interrupted the wait if the future is still pending.


async def wait_async(future: Future[T]) -> T:
    return await asyncio.wrap_future(future)
