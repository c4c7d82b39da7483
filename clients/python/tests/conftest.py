import contextlib

import pytest
from scripted_broker import ScriptedBroker

import tidemark
from tidemark import _calls, _producer, _streams, _worker


@pytest.fixture
def broker(monkeypatch):
    """No timer of the library fires unless a test shortens it, so a slow machine changes no outcome."""
    monkeypatch.setattr(_calls, "HEDGE_SECONDS", 600)
    monkeypatch.setitem(_calls.FIRST_TIMEOUT_SECONDS, "in turn", 600)
    monkeypatch.setattr(_streams, "TICK_SECONDS", 600)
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
