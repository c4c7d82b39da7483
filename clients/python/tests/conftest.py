import asyncio
import contextlib
import os
import shlex
from concurrent.futures import Future
from pathlib import Path

import pytest
from scripted_broker import ScriptedBroker

import tidemark
from tidemark import _calls, _connection, _producer, _streams, _worker
from tidemark._runtime import runtime

pytest_plugins = ["tidemark.pytest_plugin"]

# The tests run a node of this repository, which `make build` must have built.
CLI = Path(__file__).parents[3] / "packages/cli/dist/main.js"
os.environ["TIDEMARK_COMMAND"] = shlex.join(["node", str(CLI)])


@pytest.fixture
def address(tidemark_node):
    return tidemark_node.address


@pytest.fixture
def broker(monkeypatch):
    """No timer of the library fires unless a test shortens it, so a slow machine changes no outcome."""
    monkeypatch.setattr(_calls, "HEDGE_SECONDS", 600)
    monkeypatch.setitem(_calls.FIRST_TIMEOUT_SECONDS, "in turn", 600)
    monkeypatch.setattr(_streams, "TICK_SECONDS", 600)
    monkeypatch.setattr(_connection, "CHECK_SECONDS", 600)
    broker = ScriptedBroker()
    yield broker
    broker.stop()


@pytest.fixture
def client(broker, monkeypatch):
    client = tidemark.connect(broker.address)
    yield client
    monkeypatch.setattr(_worker, "CLEANUP_SECONDS", 0)
    monkeypatch.setattr(_producer, "CLEANUP_SECONDS", 0)
    with contextlib.suppress(tidemark.DeliveryError):
        client.close(0)


@pytest.fixture
def in_loop(client):
    """Calls a function with the asyncio interface of `client`, in a loop that lasts as long as the test."""
    end = Future()

    async def main(function):
        function(tidemark.aio.Client(client._session))
        await asyncio.wrap_future(end)

    yield lambda function: runtime.in_thread(lambda: asyncio.run(main(function)))
    end.set_result(None)
