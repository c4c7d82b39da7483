"""Fixtures for pytest. Put `pytest_plugins = ["tidemark.pytest_plugin"]` into the top `conftest.py`.

The plugin has no entry point, because pytest would then import gRPC in every project of the environment.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from ._blocking import Client, connect
from .testing import Node


@pytest.fixture(scope="session")
def tidemark_node() -> Iterator[Node]:
    """A real node that all tests of the session share. TIDEMARK_BROKERS has its address meanwhile."""
    with Node() as node, pytest.MonkeyPatch.context() as patch:
        patch.setenv("TIDEMARK_BROKERS", node.address)
        yield node


@pytest.fixture
def tidemark_client(tidemark_node: Node) -> Iterator[Client]:
    """A blocking client of that node. Its workers and producers end with the test."""
    client = connect(tidemark_node.address)
    yield client
    client.close(timeout=5)
