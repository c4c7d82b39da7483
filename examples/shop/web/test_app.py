"""Runs the service with a real node and a real relay. TEST_DATABASE_URL names a database for tests only."""

import os
import shlex
import subprocess
from collections.abc import Iterator
from uuid import uuid4

import pytest
import tidemark
from fastapi.testclient import TestClient
from tidemark.testing import Node

pytest_plugins = ["tidemark.pytest_plugin"]

TIDEMARK = shlex.split(os.environ.get("TIDEMARK_COMMAND", "tidemark"))
TEA = {"email": "ann@example.com", "item": "tea", "quantity": 2}


@pytest.fixture(scope="session")
def web(tidemark_node: Node) -> Iterator[TestClient]:
    os.environ["DATABASE_URL"] = os.environ["TEST_DATABASE_URL"]
    from app import app  # It reads DATABASE_URL.

    subprocess.run([*TIDEMARK, "outbox", "install"], check=True)
    with subprocess.Popen([*TIDEMARK, "outbox", "relay"]) as relay:
        try:
            with TestClient(app) as client:
                yield client
        finally:
            relay.terminate()


def test_a_repeated_order_is_sent_once(web: TestClient, tidemark_client: tidemark.Client) -> None:
    orders = tidemark_client.topic("orders", partitions=1)
    orders.create()
    first, second = str(uuid4()), str(uuid4())
    for order_id in (first, first, second):
        assert web.put(f"/orders/{order_id}", json=TEA).status_code == 204

    assert [record.data for record in orders.read(follow=True, limit=2)] == [
        {"id": first, **TEA, "unitCents": 350},
        {"id": second, **TEA, "unitCents": 350},
    ]


@pytest.mark.parametrize("mistake", [{"item": "coal"}, {"quantity": 0}, {"email": "ann"}])
def test_an_invalid_order_is_refused(web: TestClient, mistake: dict[str, object]) -> None:
    assert web.put(f"/orders/{uuid4()}", json=TEA | mistake).status_code == 422
