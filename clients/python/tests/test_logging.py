"""The application's log handlers may be slow, may fail, and may use the library."""

import logging
import threading

import pytest
from programs import output_of

from tidemark import _log_relay
from tidemark._threads import ThreadPool


def test_a_log_handler_can_send_the_lines_of_the_library(address):
    source = """
    import logging
    class Shipper(logging.Handler):
        def emit(self, line):
            lines.send(line.getMessage())
    with tidemark.connect(address) as client:
        lines = client.topic('shipped-lines')
        lines.create()
        logging.getLogger().addHandler(Shipper())
        client.topic('shipped', partitions=1).create()
        client.topic('shipped', partitions=4).create()
        print('with 1 of the 4 partitions' in next(lines.read(follow=True)).data)
    """
    assert output_of(address, source) == ["True"]


@pytest.mark.parametrize("end", ["client.close(); os._exit(0)", "sys.exit()"])
def test_a_program_ends_after_its_last_line(address, end):
    source = f"""
    import logging
    tidemark._session.CLEANUP_SECONDS = tidemark._exit.CLEANUP_SECONDS = 600
    class Slow(logging.Handler):
        def emit(self, line):
            time.sleep(0.2)
            print(line.levelname, flush=True)
    logging.getLogger().addHandler(Slow())
    client = tidemark.connect(address)
    client.topic('last-line', partitions=1).create()
    client.topic('last-line', partitions=4).create()
    {end}
    """
    assert output_of(address, source) == ["WARNING"]


def test_lines_keep_their_order_behind_a_handler_that_blocks_and_fails(monkeypatch, capsys):
    entered, released, written = threading.Event(), threading.Event(), []

    class Blocking(logging.Handler):
        def emit(self, line):
            if line.msg == "first":
                entered.set()
                released.wait()
                raise OSError("the collector is down")
            if line.name != "tidemark":  # Calls that earlier tests have left behind may still log.
                written.append(line.getMessage())

    (log := logging.Logger("relayed")).addHandler(Blocking())
    monkeypatch.setattr(_log_relay, "log", log)
    monkeypatch.setattr(_log_relay, "MAX_WAITING_LINES", 2)
    relay = _log_relay.LogRelay(ThreadPool())
    for text in ("first", "second", "third", "fourth", "fifth"):
        assert relay.take(logging.makeLogRecord({"msg": text, "levelno": logging.WARNING}))
        entered.wait()
    released.set()
    relay.written.result()
    assert written[:3] == ["second", "third", "2 log lines were dropped, because a log handler was too slow"]
    assert "the collector is down" in capsys.readouterr().err
