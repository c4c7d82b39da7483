"""One visit to the handler's thread or loop, which has a time limit and can be abandoned."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ._handlers import Handler, Run
from ._middleware import Incoming, Middleware

# A handler that has been told about its time limit has this long to end.
GRACE_SECONDS = 1.0


class Visit:
    """Runs the handler for a job, or for the records of a turn. Its methods run in the library's loop."""

    def __init__(self, handler: Handler) -> None:
        self.run = Run(handler)
        self.function = handler.function
        self.is_lost = False
        """The handler was told to stop, so whatever it does from now on is void."""
        self.has_timed_out = False
        self.is_abandoned = False
        self._is_async = handler.is_async

    def use(self, middleware: Sequence[Middleware], describe: Callable[[Any], Incoming]) -> None:
        """Wraps `function` in the middleware. `describe` gets the handler's first argument."""
        function: Callable[..., Any] = self.function
        run = self.run

        @contextlib.contextmanager
        def blocks(argument: object) -> Iterator[None]:
            with contextlib.ExitStack() as stack:
                call = describe(argument)
                for each in middleware:
                    stack.enter_context(each.handle(call))
                yield

        def in_thread(*arguments: object) -> object:
            with blocks(arguments[0]):
                result = function(*arguments)
                return run.await_from_thread(result) if inspect.isawaitable(result) else result

        async def in_loop(*arguments: object) -> object:
            with blocks(arguments[0]):
                return await function(*arguments)

        self.function = in_loop if self._is_async else in_thread

    def interrupt(self) -> None:
        """Tells the handler once. A second cancellation would cut its cleanup short."""
        if not self.is_lost:
            self.is_lost = True
            self.run.interrupt()

    async def supervise(self, running: asyncio.Future[None], limit: float) -> None:
        """Waits until the handler has ended, or until its limit and grace have passed."""
        try:
            await asyncio.wait([running], timeout=limit)
            if not running.done():
                self.has_timed_out = not self.is_lost
                self.interrupt()
                await asyncio.wait([running], timeout=GRACE_SECONDS)
        except asyncio.CancelledError:
            self.interrupt()
            raise
        finally:
            self.is_abandoned = not running.done()
