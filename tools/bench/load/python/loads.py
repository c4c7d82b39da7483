"""Runs one load of the stream benchmark with one Python client, and prints its figures as JSON.

The sizes are those of load/streams/loads.go. Each client gets one call for each record, and reads each value.
"""

import argparse
import asyncio
import json
import os
import time
from pathlib import Path

import aiokafka
import confluent_kafka
import tidemark
from tidemark.v1.admin_pb2 import DescribeTopicRequest, DescribeTopicResponse

VALUE = os.urandom(1024)
BATCH_BYTES = 512 * 1024
LINGER_MS = 5
RECORDS_PER_CHECK = 500
KEY_COUNT = 100_000


class Meter:
    """Measures from its creation, so that the start of the process does not count."""

    def __init__(self, options):
        self._options = options
        self._start = self._read()
        self.count = 0

    def _read(self):
        stats = [
            Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            for pid in self._options.pids.split()
        ]
        ticks = sum(int(stat[11]) + int(stat[12]) for stat in stats)
        return time.monotonic(), ticks / os.sysconf("SC_CLK_TCK"), time.process_time()

    def numbers(self):
        """Yields the numbers of the records to write, until the time is over."""
        while time.monotonic() < self._start[0] + float(self._options.seconds):
            yield from range(self.count, self.count + RECORDS_PER_CHECK)
            self.count += RECORDS_PER_CHECK

    def stop(self):
        wall, broker, client = ((end - start) / self.count for start, end in zip(self._start, self._read()))
        print(
            json.dumps(
                {"recordsPerSecond": 1 / wall, "brokerCpuUs": broker * 1e6, "clientCpuUs": client * 1e6}
            )
        )


def key_of(options, number):
    return b"customer-%d" % (number % KEY_COUNT) if options.keys else None


async def python_bulk(options, ends):
    async with tidemark.aio.connect(options.grpc) as client:
        producer = client.topic(options.topic, acks=options.acks).producer()
        for _ in ends:
            await producer.send(b"")
            await producer.flush()
        meter = Meter(options)
        for number in meter.numbers():
            await producer.send(VALUE, key=key_of(options, number))
        await producer.flush()
        meter.stop()


async def python_replay(options, ends):
    meter = Meter(options)
    async with tidemark.aio.connect(options.grpc) as client:
        async for records in client.topic(options.topic).read_batches(follow=True, limit=sum(ends)):
            meter.count += len([record.value for record in records])
        meter.stop()


async def python_replay_group(options, ends):
    async def handle(records):
        meter.count += len([record.value for record in records])
        if meter.count >= sum(ends):
            done.set()

    meter, done = Meter(options), asyncio.Event()
    async with tidemark.aio.connect(options.grpc) as client:
        client.topic(options.topic).process_batches(options.topic, handle)
        await done.wait()
        meter.stop()


async def aiokafka_bulk(options, ends):
    async with aiokafka.AIOKafkaProducer(
        bootstrap_servers=options.kafka,
        acks=options.acks,
        enable_idempotence=options.acks == "all",
        linger_ms=LINGER_MS,
        max_batch_size=BATCH_BYTES,
    ) as producer:
        for partition in range(len(ends)):
            await producer.send_and_wait(options.topic, b"", partition=partition)
        meter = Meter(options)
        for number in meter.numbers():
            # Without a key, its own partitioner draws a random number for each record, which is slower.
            partition = None if options.keys else number % len(ends)
            await producer.send(options.topic, VALUE, key_of(options, number), partition)
        await producer.flush()
        meter.stop()


async def aiokafka_replay(options, ends):
    meter = Meter(options)
    async with aiokafka.AIOKafkaConsumer(
        bootstrap_servers=options.kafka, auto_offset_reset="earliest", check_crcs=False, fetch_max_wait_ms=10
    ) as consumer:
        consumer.assign([aiokafka.TopicPartition(options.topic, partition) for partition in range(len(ends))])
        while meter.count < sum(ends):
            for records in (await consumer.getmany(timeout_ms=1000)).values():
                meter.count += len([record.value for record in records])
        meter.stop()


async def confluent_kafka_bulk(options, ends):
    errors = []
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": options.kafka,
            "acks": options.acks,
            "enable.idempotence": options.acks == "all",
            "linger.ms": LINGER_MS,
            "batch.size": BATCH_BYTES,
            "queue.buffering.max.messages": 20_000,
            "socket.nagle.disable": True,
            "delivery.report.only.error": True,
            "on_delivery": lambda error, _: errors.append(error),
        }
    )
    for partition in range(len(ends)):
        producer.produce(options.topic, b"", partition=partition)
    producer.flush()
    meter = Meter(options)
    for number in meter.numbers():
        while True:
            try:
                producer.produce(options.topic, VALUE, key_of(options, number))
                break
            except BufferError:
                producer.poll(0.001)
    producer.flush()
    if errors:
        raise confluent_kafka.KafkaException(errors[0])
    meter.stop()


async def confluent_kafka_replay(options, ends):
    meter = Meter(options)
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": options.kafka,
            "group.id": "unused",
            "enable.auto.commit": False,
            "fetch.wait.max.ms": 10,
            # By default, it stops fetching for a second whenever its queue is full.
            "fetch.queue.backoff.ms": 10,
        }
    )
    consumer.assign(
        [confluent_kafka.TopicPartition(options.topic, partition, 0) for partition in range(len(ends))]
    )
    while meter.count < sum(ends):
        messages = consumer.consume(min(2000, sum(ends) - meter.count), 1)
        meter.count += len([message.value() for message in messages if not message.error()])
    meter.stop()
    consumer.close()


def main():
    parser = argparse.ArgumentParser()
    for name in ("client", "load", "grpc", "kafka", "topic", "seconds", "pids"):
        parser.add_argument(f"--{name}", required=True)
    parser.add_argument("--acks", type=lambda text: text if text == "all" else int(text), required=True)
    parser.add_argument("--keys", type=json.loads, required=True)
    options = parser.parse_args()
    with tidemark.connect(options.grpc) as client:
        partitions = client.call(DescribeTopicRequest(topic=options.topic), DescribeTopicResponse).partitions
    load = globals()[f"{options.client}_{options.load}".replace("-", "_")]
    asyncio.run(load(options, [partition.end_offset for partition in partitions]))


if __name__ == "__main__":
    main()
