"""Stores each line "KEY VALUE" of the input once and in order. Usage: python produce.py TOPIC"""

import collections
import queue
import sys
import threading

from connection import LIVENESS, Stream, connect, retry
from tidemark.v1.records_pb2 import NewRecord, ProduceRecordStreamRequest as Request

MAX_PENDING_WRITES, WRITE_RECORDS, WRITE_BYTES = 8, 500, 256 * 1024


def produce(service, topic, records):
    """Stores the records of a queue, until it takes None from it."""
    token, ended = b"", False
    pending = collections.deque()  # These writes have no result yet.

    def attempt():
        nonlocal token, ended
        start = {"topics": [topic], "resume_token": token, "resend_count": len(pending), "liveness": LIVENESS}
        with Stream(service.ProduceRecordStream, Request(start=start)) as stream:
            while not (response := stream.receive()).HasField("started"):
                pass
            token = response.started.resume_token
            for write in pending:
                stream.send(write)
            while pending or not ended:
                if not pending or (len(pending) < MAX_PENDING_WRITES and not records.empty()):
                    batch, ended = take_batch(records)
                    if batch:
                        pending.append(Request(write={"topic": topic, "records": batch}))
                        stream.send(pending[-1])
                elif (response := stream.receive()).HasField("result"):
                    token = response.result.resume_token
                    pending.popleft()
                    for receipt in response.result.receipts:
                        if receipt.HasField("error"):
                            raise RuntimeError(f"{receipt.error.name}: {receipt.error.message}")
            stream.finish()

    retry(attempt)


def take_batch(records):
    """Waits for one record and adds those that are ready. Also returns whether the input has ended."""
    batch, size = [], 0
    while (record := records.get()) is not None:
        batch.append(record)
        size += record.ByteSize()
        if records.empty() or len(batch) == WRITE_RECORDS or size >= WRITE_BYTES:
            break
    return batch, record is None


def read_lines(records):
    for line in open(sys.stdin.fileno(), "rb", closefd=False):
        key, _, value = line.rstrip(b"\n").partition(b" ")
        records.put(NewRecord(key=key, value=value))
    records.put(None)


if __name__ == "__main__":
    records = queue.Queue(maxsize=1000)
    threading.Thread(target=read_lines, args=[records], daemon=True).start()
    produce(connect(), sys.argv[1], records)
