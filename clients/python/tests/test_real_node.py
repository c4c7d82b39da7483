"""The library against a node of this repository, which `make build` must have built."""

import asyncio
import dataclasses
import datetime
import queue
import uuid

import pytest
from scripted_broker import logged

import tidemark
from tidemark.v1.admin_pb2 import ListTopicsRequest
from tidemark.v1.admin_pb2_grpc import AdminServiceStub
from tidemark.v1.queues_pb2 import FindJobRequest, FindJobResponse

MIB = 1024 * 1024


@pytest.fixture
def client(address):
    with tidemark.connect(["127.0.0.1:1", address]) as client:
        yield client


def fill(topic, count):
    with topic.producer() as producer:
        for number in range(count):
            producer.send(number, key=str(number % 10))
    return topic


def first(topic, count):
    topic.create()
    return list(topic.read(follow=True, limit=count))


@pytest.mark.parametrize("acks", ["all", 1, 0])
def test_records_arrive_as_they_were_sent(client, acks):
    topic = client.topic(f"plain-{acks}", partitions=1, acks=acks)
    topic.send({"a": 1}, key="ann", headers={"h": "v", "null": None})
    topic.send(tidemark.TOMBSTONE)
    topic.send(b"", key=b"")
    first(topic, 3)
    full, tombstone, empty, batched = first(fill(topic, 1), 4)
    assert (full.data, full.key, full.headers) == ({"a": 1}, "ann", {"h": b"v", "null": None})
    assert (tombstone.value, tombstone.key, empty.value, empty.key, batched.data) == (None, None, b"", "", 0)
    assert len(list(topic.read(start={0: 3}))) == 1


def test_a_closed_client_can_be_entered_again(address):
    client = tidemark.connect(address)
    for _ in range(2):
        with client:
            client.topic("again").send(1)
        with pytest.raises(tidemark.ClosedError):
            client.topic("again").send(1)


def test_a_topic_with_fewer_partitions_is_reported(client, caplog):
    client.topic("narrow", partitions=1, configs={"retention.ms": 100_000}).create()
    client.topic("narrow", partitions=4).create()
    assert "with 1 of the 4 partitions" in logged(caplog)


def test_a_slow_job_is_no_outage_and_can_return_models(client):
    class Model:
        def model_dump(self, mode):
            return mode

    jobs = client.queue("slow")
    job = jobs.add(1)
    with pytest.raises(tidemark.WaitTimeoutError):
        jobs.wait(job.id, timeout=0.1)
    with tidemark.connect("127.0.0.1:1") as lost, pytest.raises(tidemark.NetworkError):
        lost.queue("slow").wait(job.id, timeout=2)
    jobs.process(lambda _: dataclasses.make_dataclass("Result", ["model"])(Model()))
    assert jobs.wait(job.id) == {"model": "json"}


def test_a_result_with_a_datetime_completes_its_job(client):
    result = {"sent": datetime.datetime(2027, 1, 4, 12, tzinfo=datetime.timezone.utc)}
    jobs = client.queue("dated")
    jobs.process(lambda _: result)
    assert jobs.wait(jobs.add().id, type=dict[str, datetime.datetime]) == result


@pytest.mark.parametrize("options", [{"id": 5}, {"key": 5}, {"delay": "5s"}, {"headers": {"h": 5}}])
def test_an_option_of_the_wrong_type_is_explained(client, options):
    for write in client.topic("typed").send, client.queue("typed").add:
        with pytest.raises(tidemark.InvalidRequestError, match="; pass a"):
            write(1, **options)


def test_a_refused_worker_leaves_no_task(address):
    async def main():
        with pytest.raises(tidemark.InvalidRequestError):
            tidemark.aio.connect(address).topic("typed").process("group", print, start="never")
        assert len(asyncio.all_tasks()) == 1

    asyncio.run(main())


def test_a_producer_continues_in_order_after_bad_records(client):
    topic = client.topic("refusing", partitions=1)
    with pytest.raises(tidemark.DeliveryError) as raised, topic.producer() as producer:
        for number, (bad, delay) in enumerate([(bytes(2 * MIB), None), (b"", -5), (bytes(101 * MIB), None)]):
            producer.send(number)
            producer.send(bad, delay=delay)
        producer.send(3)
    assert raised.value.count == 3
    assert [record.data for record in topic.read()] == [0, 1, 2, 3]


def test_only_the_bad_record_of_a_batch_becomes_a_dead_letter(client):
    def handle(records):
        if any(record.data == 7 for record in records):
            raise ValueError("seven")
        for record in records:
            seen.put(record.data)

    seen = queue.Queue()
    fill(client.topic("batches", partitions=1), 20).process_batches(
        "batches", handle, attempts=3, backoff=0.01
    )
    assert [seen.get() for _ in range(19)] == [number for number in range(20) if number != 7]
    [letter] = client.topic("batches-dead").read()
    assert (letter.data, letter.headers["__dlq.errors.delivery.count"]) == (7, b"3")


def test_a_transform_stores_each_output_once_while_members_change(client):
    def copy(record, transaction):
        transaction.send(target, bytes(2 * MIB) if record.data == 0 else record.data, key=record.key)
        if record.data % 500 == 1 and record.attempt == 1:
            raise ValueError

    source, target = fill(client.topic("source", partitions=4), 2000), client.topic("target")
    workers = [source.transform("copy", copy, backoff=0) for _ in range(2)]
    first(target, 200)
    workers[0].close()
    first(target, 1999)
    workers[1].close()
    assert sorted(record.data for record in target.read()) == list(range(1, 2000))


def test_a_transform_stops_if_its_output_topic_cannot_be_created(client):
    source, target = fill(client.topic("blameless"), 1), client.topic("typo", configs={"retention.ms": "x"})
    with pytest.raises(tidemark.InvalidRequestError, match="INVALID_CONFIG"):
        source.transform("typo", lambda record, transaction: transaction.send(target, 1)).wait()


def test_a_transaction_stores_all_or_nothing(client):
    topic = client.topic("atomic", partitions=1)
    with pytest.raises(tidemark.InvalidRequestError), client.transaction() as transaction:
        transaction.send(topic, 0)
        transaction.send(topic, bytes(2 * MIB))
    for number in (1, 2):
        with client.transaction() as transaction:
            transaction.send(topic, number)
    assert [record.data for record in first(topic, 2)] == [1, 2]


def test_jobs_with_asyncio(address):
    async def main():
        async def run(job):
            if job.attempt == 1:
                raise tidemark.RetryAfter(0)
            job.progress(50)
            job.log("half")
            job.transaction.add(later, job.data, id=f"after-{job.data}")
            return "x" * job.data

        async with tidemark.aio.connect(address) as client:
            jobs, later = client.queue("jobs", attempts=2), client.queue("later")
            jobs.process(lambda job: run(job))
            later.process(lambda job: job.data + 1)
            huge, small = await jobs.add(2 * MIB), await jobs.add(2)
            with pytest.raises(tidemark.JobFailedError):
                await jobs.wait(huge.id)
            assert await jobs.wait(small.id) == "xx"
            assert await later.wait("after-2") == 3
            found = await client.call(FindJobRequest(queue="jobs", id=small.id), FindJobResponse)
            assert (found.job.progress, found.job.logs) == (b"50", ["half"])
            async with await client.channel() as channel:
                assert (await AdminServiceStub(channel).ListTopics(ListTopicsRequest())).topics

    asyncio.run(main())


def test_a_uuid_is_an_id_or_key_as_its_text(client):
    jobs, topic, given = client.queue("uuids"), client.topic("uuid-keys"), uuid.uuid4()
    assert jobs.add(id=given, key=given).id == jobs.find(given).id == str(given)
    jobs.process(lambda job: job.transaction.send(topic, job.key, key=given))
    jobs.wait(given)
    assert jobs.discard(given) == 0
    topic.send(str(given), key=given, id=given)
    with topic.producer() as producer:
        producer.send(str(given), key=given)
    assert [(record.key, record.data) for record in first(topic, 3)] == [(str(given), str(given))] * 3


@pytest.mark.parametrize("closed", ["worker", "client"])
@pytest.mark.parametrize("interface", ["blocking", "asyncio"])
def test_a_handler_that_closes_its_worker_or_client_completes_its_job(client, address, interface, closed):
    jobs = client.queue(f"closing-{interface}-{closed}", partitions=1)
    jobs.add_many([tidemark.NewJob(id="first"), tidemark.NewJob(id="second")])
    owners = queue.SimpleQueue()

    async def close(job):
        await owners.get().close()

    async def main():
        async with tidemark.aio.connect(address) as own:
            worker = own.queue(jobs.name).process(close)
            owners.put(worker if closed == "worker" else own)
            await worker.wait()

    if interface == "asyncio":
        asyncio.run(main())
    else:
        with tidemark.connect(address) as own:
            worker = own.queue(jobs.name).process(lambda job: owners.get().close())
            owners.put(worker if closed == "worker" else own)
            worker.wait()
    assert [jobs.find(id).state for id in ("first", "second")] == ["completed", "waiting"]


@pytest.mark.parametrize(
    ("call", "valid"),
    [
        (lambda client: tidemark.connect(typo=1), "send_timeout"),
        (lambda client: tidemark.aio.connect(typo=1), "ca_file"),
        (lambda client: client.topic("t", typo=1), "deserializer"),
        (lambda client: client.queue("q", typo=1), "max_active"),
        (lambda client: client.topic("t").send(1, typo=1), "partition"),
        (lambda client: client.topic("t").producer().send(1, typo=1), "headers"),
        (lambda client: next(client.topic("t").read(typo=1)), "follow"),
        (lambda client: client.topic("t").process("g", print, typo=1), "attempts"),
        (lambda client: client.queue("q").add(typo=1), "debounce"),
        (lambda client: client.queue("q").cron("c", "* * * * *", typo=1), "priority"),
        (lambda client: tidemark.Transaction().send(client.topic("t"), 1, typo=1), "delay"),
    ],
)
def test_an_unknown_option_is_named_with_the_valid_ones(client, call, valid):
    with pytest.raises(tidemark.InvalidRequestError, match=f"'typo' is unknown; use .*{valid}"):
        call(client)
