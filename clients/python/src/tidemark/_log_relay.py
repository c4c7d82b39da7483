"""Takes the log lines of the library's loop to the log handlers, in order and in another thread.

A log handler can be slow, or can send its lines with this library. In the loop, the first kind would delay
the heartbeats, and the second would wait for that very loop.
"""

from __future__ import annotations

import logging
import threading
import traceback
from collections import deque
from concurrent.futures import Future

from ._errors import log
from ._threads import ThreadPool

MAX_WAITING_LINES = 10_000


class LogRelay:
    def __init__(self, pool: ThreadPool) -> None:
        self.written: Future[None] = Future()
        """It ends when the handlers have had all lines so far."""
        self.written.set_result(None)
        self._pool = pool
        self._lock = threading.RLock()  # It guards the next three fields.
        self._lines: deque[logging.LogRecord] = deque()
        self._dropped = 0
        self._is_writing = False

    def take(self, line: logging.LogRecord) -> bool:
        """Returns False if the caller must write the line itself."""
        with self._lock:
            if not self._is_writing:
                try:
                    self.written = self._pool.run(self._write)
                except RuntimeError:  # Python 3.12 starts no thread while it exits.
                    return False
                self._is_writing = True
            if len(self._lines) < MAX_WAITING_LINES:
                self._lines.append(line)
            else:
                self._dropped += 1
        return True

    def _write(self) -> None:
        while line := self._next_line():
            try:
                log.handle(line)
            except BaseException:
                traceback.print_exc()  # No caller could get this error, and the log has just failed.

    def _next_line(self) -> logging.LogRecord | None:
        with self._lock:
            if self._lines:
                return self._lines.popleft()
            if dropped := self._dropped:
                self._dropped = 0
                text = "%d log lines were dropped, because a log handler was too slow"
                return log.makeRecord(log.name, logging.WARNING, __file__, 0, text, (dropped,), None)
            self._is_writing = False
            return None
