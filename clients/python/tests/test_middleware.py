"""How context managers serve as middleware. The shared suite tests the order, the headers and the traces."""

import asyncio
import contextlib
import contextvars

import pytest

import tidemark

current = contextvars.ContextVar("current", default=None)


class Recorder(tidemark.Middleware):
    def __init__(self):
        self.outcomes = []

    @contextlib.contextmanager
    def send(self, message):
        assert current.get() is None
        if message.data == "refuse":
            raise PermissionError
        token = current.set(message)
        try:
            yield
            self.outcomes.append((message.data, type(message.result).__name__))
        except tidemark.TidemarkError as error:
            self.outcomes.append((message.data, type(error).__name__))
        current.reset(token)
        if message.data == "fail late":
            raise ValueError

    @contextlib.contextmanager
    def handle(self, call):
        token = current.set(call.source)
        yield
        current.reset(token)


@pytest.fixture
def recorder():
    return Recorder()


@pytest.fixture
def client(tidemark_node, recorder):
    with tidemark.connect(tidemark_node.address, middleware=[recorder]) as client:
        yield client


def test_a_flush_returns_after_the_middleware_has_seen_each_outcome(client, recorder):
    producer = client.topic("seen").producer(buffer_bytes=1)
    for data, delay in (1, None), (2, -5), (3, None):
        producer.send(data, delay=delay)
    with pytest.raises(tidemark.DeliveryError):
        producer.flush()
    assert recorder.outcomes == [(1, "Receipt"), (2, "InvalidRequestError"), (3, "Receipt")]


def test_each_job_of_a_call_has_its_own_context_and_outcome(client, recorder):
    with pytest.raises(tidemark.AddJobsError):
        client.queue("seen-jobs").add_many([1, tidemark.NewJob(2, priority=99)])
    assert recorder.outcomes == [(1, "AddedJob"), (2, "InvalidRequestError")]


def test_a_transaction_ends_the_blocks_with_its_commit(client, recorder):
    with pytest.raises(tidemark.InvalidRequestError), client.transaction() as transaction:
        transaction.send(client.topic("seen"), 1)
        transaction.send(client.topic("seen"), 2, delay=-5)
    assert recorder.outcomes == [(1, "InvalidRequestError"), (2, "InvalidRequestError")]


def test_a_middleware_can_refuse_a_record_but_not_hide_that_it_is_stored(client):
    topic = client.topic("guarded")
    with pytest.raises(PermissionError):
        topic.send("refuse")
    topic.send("fail late")
    assert [record.data for record in topic.read()] == ["fail late"]


@pytest.mark.parametrize("kind", ["plain", "async", "wrapped"])
def test_every_kind_of_handler_runs_inside_the_block(tidemark_node, recorder, kind):
    async def in_loop(job):
        await asyncio.sleep(0)
        return current.get()

    async def main():
        handlers = {"plain": lambda job: current.get(), "async": in_loop, "wrapped": lambda job: in_loop(job)}
        async with tidemark.aio.connect(tidemark_node.address, middleware=[recorder]) as client:
            queue = client.queue(f"inside-{kind}", attempts=1)
            queue.process(handlers[kind])
            return await queue.wait((await queue.add()).id)

    assert asyncio.run(main()) == f"inside-{kind}"
