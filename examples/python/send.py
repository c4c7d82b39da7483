"""Stores one record. Usage: python send.py TOPIC KEY VALUE"""

import sys
import time
import uuid

from connection import TryAgain, connect, retry
from tidemark.v1.records_pb2 import ProduceRecordsRequest


def send(service, topic, key, value):
    # All attempts have the same ID, so the record is stored once.
    request = ProduceRecordsRequest(topic=topic, records=[{"id": str(uuid.uuid4()), "key": key, "value": value}])

    def attempt():
        [receipt] = service.ProduceRecords(request, timeout=10).receipts
        if receipt.HasField("error"):
            raise (TryAgain if receipt.error.retriable else RuntimeError)(receipt.error.message)
        return receipt

    deadline = time.monotonic() + 30  # The retries must end while the broker remembers the ID.
    return retry(attempt, give_up=lambda: time.monotonic() > deadline)


if __name__ == "__main__":
    topic, key, value = sys.argv[1:]
    receipt = send(connect(), topic, key.encode(), value.encode())
    if receipt.duplicate:  # The offset of a duplicate is usually unknown (-1).
        print(f"stored in partition {receipt.partition} by an earlier attempt")
    else:
        print(f"stored in partition {receipt.partition} at offset {receipt.offset}")
