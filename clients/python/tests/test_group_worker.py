import pickle

import pytest
from scripted_broker import Gate, Hanging, logged

import tidemark
from tidemark import _gate, _visit, _worker


def place(partition):
    return {"topic": "t", "partition": partition}


def join(broker, token=b"token", counts_attempts=False):
    call = broker.accept("ConsumeRecords")
    request = call.take().join
    call.send(joined={"resume_token": token, "counts_attempts": counts_attempts})
    call.send(assigned={"positions": [place(0), place(1)]})
    return call, request


def deliver(call, partition, *offsets, **fields):
    records = [
        {**place(partition), "offset": at, "delivery_id": b"%d:%d" % (partition, at), **fields}
        for at in offsets
    ]
    call.send(records={"records": records, "delivery_id": b"message %d:%d" % (partition, offsets[0])})


def test_a_recall_releases_the_waiting_records_while_the_handler_runs(broker, client):
    client.topic("t").process("g", gate := Gate())
    call, _ = join(broker)
    deliver(call, 0, 0, 1, 2)
    gate.entered.get()
    call.send(recalled={"partitions": [place(0)]})
    assert call.take().release.delivery_ids == [b"0:1"]
    gate.open()
    assert call.take().acknowledge.delivery_ids == [b"0:0"]


def test_a_resume_lists_processed_and_running_records_and_pauses(broker, client):
    worker = client.topic("t").process("g", gate := Gate())
    worker.pause(1)
    call, _ = join(broker)
    assert call.take().HasField("pause")
    deliver(call, 0, 0)
    gate.open()
    call.take()
    deliver(call, 0, 1, 2)
    assert [gate.entered.get().offset for _ in range(2)] == [0, 1]
    call.fail()
    _, request = join(broker)
    assert (request.resume_token, request.stream_number) == (b"token", 2)
    assert (request.processed_delivery_ids, request.held_delivery_ids) == ([b"message 0:0"], [b"0:1"])
    assert [each.partition for each in request.paused] == [1]


def test_a_stop_finishes_only_the_running_record(broker, client):
    worker = client.topic("t").process("g", gate := Gate())
    call, _ = join(broker)
    deliver(call, 0, 0, 1)
    gate.entered.get()
    worker.stop()
    gate.open()
    assert call.take().acknowledge.delivery_ids == [b"0:0"]
    assert call.take() is None
    call.end()
    worker.wait()


def test_a_backoff_pauses_the_partition_and_holds_no_record(broker, client):
    client.topic("t").process("g", gate := Gate(), backoff=600)
    call, _ = join(broker)
    deliver(call, 0, 0, 1)
    gate.open(ValueError())
    assert len(call.take().pause.partitions) == 1
    call.send(recalled={"partitions": [place(0)]})
    assert call.take().release.delivery_ids == [b"0:0"]


def test_a_transform_repeats_an_unknown_commit_and_starts_over_after_an_abort(broker, client):
    client.topic("t").transform("g", lambda record, transaction: transaction.send(client.topic("out"), 1))
    call, _ = join(broker)
    deliver(call, 0, 0)
    first = broker.accept("CommitTransaction")
    request = first.take()
    first.fail()
    second = broker.accept("CommitTransaction")
    assert second.take() == request
    second.fail("ABORTED", "FENCED_MEMBER_EPOCH: it has moved")
    call, resume = join(broker, b"new")
    assert not resume.processed_delivery_ids and not resume.held_delivery_ids
    deliver(call, 0, 0)
    assert broker.accept("CommitTransaction").take().consumed.resume_token == b"new"


def test_a_dead_letter_that_is_too_large_keeps_its_position(broker, client):
    client.topic("t").process("g", gate := Gate())
    call, _ = join(broker)
    deliver(call, 0, 5)
    gate.open(tidemark.UnrecoverableError("\ud800"))
    broker.accept("ProduceRecords").fail("INVALID_ARGUMENT", "MESSAGE_TOO_LARGE: too large")
    letter = broker.accept("ProduceRecords")
    assert {each.key: each.value for each in letter.take().records[0].headers}["__dlq.errors.offset"] == b"5"
    assert call.requests.empty()
    letter.reply(receipts=[{}])
    assert call.take().HasField("acknowledge")


def test_a_lost_partition_cancels_its_handler_and_waits_for_it(broker, in_loop):
    hanging = Hanging()
    in_loop(lambda client: client.topic("t").process("g", hanging.handle))
    call, _ = join(broker)
    deliver(call, 0, 0)
    hanging.begun.get()
    call.send(revoked={"positions": [place(0)], "lost": True})
    hanging.entered.get()
    call.send(assigned={"positions": [place(0)]})
    deliver(call, 0, 0)
    deliver(call, 1, 0)
    assert hanging.begun.get().partition == 1
    hanging.open()
    again = hanging.begun.get()
    assert (again.partition, again.attempt) == (0, 1) and call.requests.empty()


def test_an_attempt_fails_after_the_max_processing_time(broker, in_loop, caplog):
    (hanging := Hanging()).open()
    in_loop(lambda client: client.topic("t").process("g", hanging.handle, max_processing_time=1))
    call, _ = join(broker)
    deliver(call, 0, 0)
    assert call.take().HasField("pause") and "max_processing_time (1 s)" in logged(caplog)


def test_a_generator_is_refused_as_a_handler(client):
    with pytest.raises(tidemark.InvalidRequestError):
        client.topic("t").process("g", lambda record: (yield record))


def test_a_transform_commits_a_dead_letter_with_its_position(broker, client):
    client.topic("t").transform("g", lambda record, transaction: 1 / 0, attempts=1)
    call, _ = join(broker)
    deliver(call, 0, 0)
    for is_reference in (False, True):
        commit = broker.accept("CommitTransaction")
        request = commit.take()
        assert (request.writes[0].topic, request.consumed.delivery_ids) == ("g-dead", [b"0:0"])
        assert ("__dlq.errors.omitted.bytes" in str(request)) == is_reference
        if not is_reference:
            commit.fail("INVALID_ARGUMENT", "MESSAGE_TOO_LARGE: too large")


def test_a_transform_stops_after_a_conflict_that_a_resume_cannot_solve(broker, client):
    worker = client.topic("t").transform("g", lambda record, transaction: None)
    call, _ = join(broker)
    deliver(call, 0, 0)
    broker.accept("CommitTransaction").fail("FAILED_PRECONDITION", "POLICY_VIOLATION: raise the limit")
    assert call.take() is None
    call.end()
    with pytest.raises(tidemark.ConflictError):
        worker.wait()


def take_report(call, event):
    report = call.take().attempt
    assert report.WhichOneof("event") == event
    return report


def test_a_suspect_waits_for_other_workers_and_for_the_broker(broker, client, monkeypatch):
    monkeypatch.setattr(_gate, "PATIENCE_SECONDS", 600)
    client.topic("t").process("other", other := Gate())
    other_call, _ = join(broker)
    deliver(other_call, 0, 0)
    other.entered.get()
    client.topic("t").process("g", gate := Gate())
    call, _ = join(broker, counts_attempts=True)
    deliver(call, 0, 0, suspect=True, used_attempts=1)
    call.heartbeat.wait()
    assert call.requests.empty()
    other.open()
    begun = take_report(call, "begun")
    deliver(other_call, 0, 1)
    call.fail()
    call, resume = join(broker, counts_attempts=True)
    assert resume.held_delivery_ids == [b"0:0"] and take_report(call, "begun") == begun
    assert gate.entered.empty()
    call.send(attempt_stored=begun)
    assert gate.entered.get().attempt == 2
    gate.open()
    acknowledged = call.take().acknowledge
    assert other.entered.empty()
    call.send(acknowledged=acknowledged)
    assert other.entered.get().offset == 1


def test_a_suspect_runs_unannounced_beside_a_slow_handler(broker, client, monkeypatch):
    monkeypatch.setattr(_gate, "PATIENCE_SECONDS", 0.01)
    client.topic("t").process("g", gate := Gate())
    call, _ = join(broker, counts_attempts=True)
    deliver(call, 1, 0)
    gate.entered.get()
    deliver(call, 0, 0, suspect=True)
    assert gate.entered.get().partition == 0 and call.requests.empty()


def test_a_stop_takes_back_the_attempt_of_a_suspect_that_has_not_run(broker, client):
    worker = client.topic("t").process("g", Gate())
    call, _ = join(broker, counts_attempts=True)
    deliver(call, 0, 0, suspect=True)
    take_report(call, "begun")
    worker.stop()
    take_report(call, "postponed")


def test_a_handler_that_swallows_its_cancellation_is_abandoned(broker, in_loop, monkeypatch):
    monkeypatch.setattr(_visit, "GRACE_SECONDS", 0)
    hanging = Hanging()
    in_loop(lambda client: client.topic("t").process("g", hanging.handle, max_processing_time=1, backoff=7))
    call, _ = join(broker, counts_attempts=True)
    deliver(call, 0, 0, 1)
    assert take_report(call, "timed_out").timed_out.delay_ms == 7000
    assert hanging.entered.get().is_lost
    hanging.open()


def test_a_worker_takes_no_work_while_too_many_handlers_are_abandoned(broker, client, monkeypatch):
    monkeypatch.setattr(_visit, "GRACE_SECONDS", 0)
    monkeypatch.setattr(_worker, "MAX_ABANDONED", 1)
    worker = client.topic("t").process("g", gate := Gate(), max_processing_time=1, backoff=600)
    call, _ = join(broker)
    deliver(call, 0, 0)
    assert len(call.take().pause.partitions) == 2
    assert (worker.status().abandoned, client.is_healthy()) == (1, False)
    gate.open()
    assert len(call.take().pause.partitions) == 1 and client.is_healthy()


def test_a_failure_and_its_backoff_end_if_the_partition_moves_between_two_streams(broker, client):
    client.topic("t").process("g", gate := Gate(), backoff=600)
    call, _ = join(broker)
    deliver(call, 0, 0)
    gate.open(ValueError())
    assert call.take().HasField("pause")
    call.fail()
    call = broker.accept("ConsumeRecords")
    call.send(joined={"resume_token": b"token"})
    call.send(assigned={"positions": [place(1)]})
    call.send(assigned={"positions": [place(0)]})
    deliver(call, 0, 0)
    assert [gate.entered.get().attempt for _ in range(2)] == [1, 1]


def test_a_resume_holds_the_record_of_an_unanswered_report(broker, client):
    client.topic("t").process("g", gate := Gate(), backoff=600)
    call, _ = join(broker, counts_attempts=True)
    deliver(call, 0, 0, 1)
    gate.open(ValueError())
    failed = take_report(call, "failed")
    call.fail()
    call, resume = join(broker, counts_attempts=True)
    assert resume.held_delivery_ids == [b"0:0"] and take_report(call, "failed") == failed


def test_a_record_can_be_passed_to_another_process(broker, client):
    client.topic("t").process("g", gate := Gate())
    deliver(join(broker)[0], 0, 0, value=b"7", used_attempts=1)
    copy = pickle.loads(pickle.dumps(gate.entered.get()))
    assert (copy.data, copy.attempt) == (7, 2)
