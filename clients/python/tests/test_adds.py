"""The races of adds that share a call."""

import asyncio

import pytest

import tidemark
from tidemark import _adds
from tidemark._middleware import Sends
from tidemark._runtime import runtime


@pytest.fixture
def add(client, monkeypatch):
    """Starts an add, and returns its future when the job is waiting for a call."""
    monkeypatch.setattr(_adds, "SHARE_SECONDS", 600)
    monkeypatch.setattr(_adds, "SHARED_CALL_SECONDS", 600)

    def add(data, **options):
        core = client.queue("q")._core
        future = runtime.submit(core._add(core.new_job(data, options, Sends(()))))
        runtime.submit(asyncio.sleep(0)).result()
        return future

    return add


def accept(broker):
    call = broker.accept("AddJobs")
    request = call.take()
    return call, request, [int(job.data) for job in request.jobs]


def test_adds_share_the_next_call_without_a_cancelled_one(broker, add):
    add(0)
    call, _, _ = accept(broker)
    futures = [add(number) for number in (1, 2, 3)]
    futures[1].cancel()
    call.reply(results=[{}])
    call, _, numbers = accept(broker)
    futures[0].cancel()
    call.reply(results=[{"id": "one"}, {"id": "three"}])
    assert (numbers, futures[2].result().id) == ([1, 3], "three")


def test_a_stored_job_does_not_wait_for_the_retry_of_its_neighbor(broker, add):
    add(0)
    call, _, _ = accept(broker)
    stored, _ = add(1), add(2)
    call.reply(results=[{}])
    passing = {"name": "NOT_ENOUGH_REPLICAS", "retriable": True}
    accept(broker)[0].reply(results=[{"id": "one"}, {"error": passing}])
    assert (stored.result().id, accept(broker)[2]) == ("one", [2])


def test_a_call_ends_when_its_last_caller_is_cancelled(broker, add):
    future = add(0)
    call, _, _ = accept(broker)
    future.cancel()
    call.ended.wait()


def test_a_slow_call_does_not_hold_back_the_next(broker, add, monkeypatch):
    monkeypatch.setattr(_adds, "SHARE_SECONDS", 0.01)
    add(0)
    accept(broker)
    add(1)
    assert accept(broker)[2] == [1]


def test_only_the_jobs_with_a_passing_error_are_repeated(broker, client):
    adding = runtime.in_thread(lambda: client.queue("q").add_many([0, 1, 2]))
    call, first, _ = accept(broker)
    late, passing = {"name": "REQUEST_TIMED_OUT"}, {"name": "NETWORK_EXCEPTION", "retriable": True}
    call.reply(results=[{"id": "a"}, {"error": passing}, {"error": late}])
    call, second, _ = accept(broker)
    assert list(second.jobs) == [first.jobs[1]] and first.retry_age_ms == 0 < second.retry_age_ms
    call.reply(results=[{"id": "b"}])
    kinds = [type(each) for each in adding.exception().results]
    assert kinds == [tidemark.AddedJob, tidemark.AddedJob, tidemark.UnavailableError]


def test_a_call_that_is_invalid_as_a_whole_is_halved(broker, client):
    adding = runtime.in_thread(lambda: client.queue("q").add_many([0, 1]))
    for expected in [0, 1], [0]:
        call, _, numbers = accept(broker)
        assert numbers == expected
        call.fail("INVALID_ARGUMENT", "INVALID_REQUEST: the first job is bad")
    accept(broker)[0].reply(results=[{"id": "good"}])
    assert adding.exception().results[1].id == "good"


def test_an_old_broker_gets_a_job_with_an_id_without_its_retry_id(broker, add):
    future = add(0, id="mine")
    accept(broker)[0].fail("INVALID_ARGUMENT", "INVALID_REQUEST: retry_id is not needed for a job with an id")
    call, request, _ = accept(broker)
    call.reply(results=[{"id": "mine"}])
    assert (request.jobs[0].retry_id, future.result().id) == ("", "mine")
