import socket
import subprocess
import sys

import pytest

import tidemark
from tidemark import testing

offline = tidemark.connect("127.0.0.1:1")


def test_a_job_shows_what_its_handler_has_written_and_reported():
    def handle(job):
        job.progress(50)
        job.log("half")
        job.transaction.send(offline.topic("users"), tidemark.TOMBSTONE, key="ann")
        job.transaction.add(offline.queue("mails"), job.data + job.children()[0].result, id="next")

    handle(job := testing.make_job(1, children=[tidemark.ChildJob("parts", "a", result=2)]))
    assert [(each.kind, each.destination, each.data, each.key, each.id) for each in testing.written(job)] == [
        ("job", "mails", 3, None, "next"),
        ("record", "users", tidemark.TOMBSTONE, "ann", None),
    ]
    assert testing.reported(job) == testing.Reported([50], ["half"])


def test_a_transaction_shows_what_a_handler_has_sent():
    record, transaction = testing.make_record({"a": 1}, key="ann", attempt=2), testing.make_transaction()
    transaction.send(offline.topic("out"), [record.data, record.attempt], key=record.key, headers={"h": "v"})
    [sent] = testing.written(transaction)
    assert (sent.data, sent.key, sent.headers) == ([{"a": 1}, 2], "ann", {"h": b"v"})


def test_the_fixtures_reach_one_node(tidemark_client):
    with tidemark.connect() as default:
        job = default.queue("fixtures").add(1)
    assert tidemark_client.queue("fixtures").find(job.id).data == 1


@pytest.mark.parametrize("command", ["no-such-command", "false"])
def test_a_node_that_cannot_start_is_explained(monkeypatch, command):
    monkeypatch.setenv("TIDEMARK_COMMAND", command)
    with pytest.raises(RuntimeError, match=command):
        testing.Node()


def test_a_node_ends_with_a_killed_test_process():
    source = """
import os, tidemark.testing
node = tidemark.testing.Node()
print(node.address, flush=True)
os.kill(os.getpid(), 9)"""
    # The node has inherited stderr, so this returns only when the node has ended too.
    ended = subprocess.run([sys.executable, "-c", source], capture_output=True, text=True)
    host, port = ended.stdout.split(":")
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection((host, int(port)))


def test_a_missing_command_comes_with_an_example(monkeypatch):
    monkeypatch.setenv("TIDEMARK_COMMAND", "/missing/tidemark")
    with pytest.raises(RuntimeError, match="packages/cli/dist/main"):
        testing.Node()
