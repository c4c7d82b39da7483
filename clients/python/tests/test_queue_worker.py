import asyncio

import pytest
from scripted_broker import Gate, Hanging

import tidemark
from tidemark._runtime import runtime


def start(broker, *jobs):
    call = broker.accept("ProcessJobs")
    request = call.take().start
    call.send(started={"resume_token": b"token"})
    for id in jobs:
        call.send(job={"delivery_id": id})
    return call, request


def results_until_leaving(call):
    results = [result for request in iter(call.take, None) for result in request.update.results]
    call.end()
    return [result.WhichOneof("outcome") for result in results]


def test_a_resume_keeps_running_jobs_and_repeats_unconfirmed_results(broker, client):
    client.queue("q").process(gate := Gate(), concurrency=2)
    call, _ = start(broker, b"a", b"b")
    gate.open(42)
    result = call.take()
    call.fail()
    call, request = start(broker)
    assert sorted(request.resume.delivery_ids) == [b"a", b"b"]
    assert call.take() == result


def test_a_result_that_cannot_be_sent_fails_only_its_job(broker, client):
    client.queue("q").process(gate := Gate())
    call, _ = start(broker)
    for number, result in enumerate([float("nan"), object(), "x" * 2**24]):
        call.send(job={"delivery_id": b"%d" % number})
        gate.open(result)
        assert call.take().update.results[0].failed.unrecoverable


def test_a_job_that_outlasts_the_shutdown_is_released(broker, client):
    worker = client.queue("q").process(gate := Gate())
    call, _ = start(broker, b"a")
    job = gate.entered.get()
    worker.stop(0)
    assert results_until_leaving(call) == ["released"] and job.is_lost


def test_run_raises_the_final_error_of_a_worker(broker, client):
    client.queue("q").process(print)
    broker.accept("ProcessJobs").fail("NOT_FOUND", "UNKNOWN_TOPIC_OR_PARTITION: it was deleted")
    with pytest.raises(tidemark.NotFoundError):
        client.run()


def test_the_end_of_the_loop_costs_a_job_no_attempt(broker):
    async def main():
        async def hang(job):
            entered.set()
            await asyncio.Future()

        entered = asyncio.Event()
        tidemark.aio.connect(broker.address).queue("q").process(hang)
        await entered.wait()

    runtime.in_thread(lambda: asyncio.run(main()))
    call, _ = start(broker, b"a")
    assert results_until_leaving(call) == ["released"]


@pytest.mark.parametrize("is_wrapped", [False, True])
def test_a_lost_job_is_cancelled_and_keeps_its_slot_until_its_handler_ends(broker, in_loop, is_wrapped):
    hanging = Hanging()
    handler = (lambda job: hanging.handle(job)) if is_wrapped else hanging.handle
    in_loop(lambda client: client.queue("q").process(handler))
    call, _ = start(broker, b"a")
    hanging.begun.get()
    call.send(lost={"delivery_id": b"a"})
    hanging.entered.get().log("cleaning up")
    assert call.take().update.reports
    hanging.open()
    assert call.take().update.results[0].HasField("released")


def test_follow_ups_with_too_many_headers_fail_only_their_job(broker, client):
    queue, headers = client.queue("q"), dict.fromkeys(map(str, range(2**16)))
    queue.process(lambda job: job.transaction.add(queue, 1, headers=headers))
    call, _ = start(broker, b"a")
    assert call.take().update.results[0].failed.unrecoverable


def test_a_queue_is_declared_again_after_a_worker_has_seen_its_deletion(broker, client):
    for _ in range(2):
        worker = client.queue("q", max_active=1).process(print)
        broker.accept("DeclareQueue").reply()
        broker.accept("ProcessJobs").fail("NOT_FOUND", "UNKNOWN_TOPIC_OR_PARTITION: it was deleted")
        with pytest.raises(tidemark.NotFoundError):
            worker.wait()


def test_heartbeats_before_a_broker_has_accepted_the_worker_hold_no_job(broker, in_loop):
    hanging = Hanging()
    in_loop(lambda client: client.queue("q").process(hanging.handle))
    call, _ = start(broker, b"a")
    hanging.begun.get()
    call.send(started={"resume_token": b"token", "hold_ms": 4000})
    call.fail()
    call = broker.accept("ProcessJobs")
    while hanging.entered.empty():
        call.send(heartbeat={})
        call.heartbeat.clear()
        call.heartbeat.wait()
    hanging.open()
    call.take()
    assert call.take().update.results[0].HasField("released")


def test_the_timeout_of_a_job_from_an_old_broker_replaces_the_limit_of_its_worker(broker, client):
    client.queue("q").process(Gate(), max_processing_time=0.001)
    call, _ = start(broker)
    call.send(job={"delivery_id": b"a", "headers": [{"key": "tidemark.job.timeout", "value": b"1000"}]})
    assert "time limit of 1 s" in call.take().update.results[0].failed.error


def test_a_failed_worker_is_unhealthy_until_another_replaces_it(broker, client):
    worker = client.queue("q").process(print)
    broker.accept("ProcessJobs").fail("NOT_FOUND", "UNKNOWN_TOPIC_OR_PARTITION: it was deleted")
    with pytest.raises(tidemark.NotFoundError):
        worker.wait()
    assert not client.is_healthy()
    worker = client.queue("q").process(print)
    start(broker)
    worker.ready()
    assert client.is_healthy()
