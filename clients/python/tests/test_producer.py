import pytest

import tidemark


def start(broker, token=b"token"):
    call = broker.accept("ProduceRecordStream")
    request = call.take().start
    call.send(started={"resume_token": token})
    return call, (request.resume_token, request.resend_count)


def values(call):
    return [int(record.value) for record in call.take().write.records]


@pytest.mark.parametrize("token", [b"token", b""])
def test_it_resends_its_writes_unchanged_before_new_ones(broker, client, token):
    producer = client.topic("t", acks="all" if token else 1).producer()
    producer.send(1)
    broker.accept("ProduceRecordStream").fail()
    call, resume = start(broker, token)
    assert resume == (b"", 0) and values(call) == [1]
    call.fail()
    call, resume = start(broker, token)
    last = producer.send(2)
    assert resume == (token, 1 if token else 0)
    assert [values(call), values(call)] == [[1], [2]]
    for offset in (0, 1):
        call.send(result={"receipts": [{"offset": offset}]})
    assert last.result().offset == 1


def test_a_refused_record_fails_alone(broker, client):
    producer = client.topic("t").producer()
    deliveries = [producer.send(number) for number in range(3)]
    call, _ = start(broker)
    assert values(call) == [0, 1, 2]
    producer.send(3)
    assert values(call) == [3]
    errors = [{"error": {"name": name}} for name in ("MESSAGE_TOO_LARGE", "OPERATION_NOT_ATTEMPTED")]
    call.send(result={"receipts": [{}, *errors], "resume_token": b"spent"})
    call.fail("INVALID_ARGUMENT", "MESSAGE_TOO_LARGE: shorten it")
    call, resume = start(broker)
    assert resume == (b"", 0) and [values(call), values(call)] == [[2], [3]]
    for offset in (1, 2):
        call.send(result={"receipts": [{"offset": offset}]})
    with pytest.raises(tidemark.DeliveryError) as raised:
        producer.flush()
    assert [each.value for each in raised.value.failures] == [b"1"]
    assert deliveries[2].result().offset == 1


def test_the_buffer_is_bounded_and_close_reports_what_is_left(broker):
    with tidemark.connect(broker.address, send_timeout=0.1) as client:
        producer = client.topic("t").producer(buffer_bytes=3000)
        with pytest.raises(tidemark.UnavailableError):
            for _ in range(4):
                producer.send(bytes(1000))
        with pytest.raises(tidemark.DeliveryError) as raised:
            producer.close()
        assert raised.value.count == 3
        with pytest.raises(tidemark.ClosedError):
            producer.send(1)
