"""Copies each record exactly once, in capitals. Usage: python transform.py GROUP SOURCE TARGET"""

import logging
import signal
import sys
import threading

import grpc
from connection import LIVENESS, Stream, TryAgain, connect, retry
from tidemark.v1.records_pb2 import CommitTransactionRequest, ConsumeRecordsRequest, NewRecord


def transform(service, group, source, target, convert, stop):
    token, number = b"", 0

    def commit(records):
        request = CommitTransactionRequest(
            writes=[{"topic": target, "records": [convert(record) for record in records]}],
            consumed={"resume_token": token, "delivery_ids": [record.delivery_id for record in records]},
        )
        try:
            retry(lambda: service.CommitTransaction(request, timeout=10), give_up=stop.is_set)
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.ABORTED:
                # A partition has moved to another member. A new stream delivers what is left for this one.
                raise TryAgain(error.details()) from error
            raise

    def attempt():
        nonlocal token, number
        number += 1
        join = {"group": group, "topics": [source], "liveness": LIVENESS}
        join.update(resume_token=token, stream_number=number)
        join.update(max_unacknowledged_bytes=1024 * 1024)  # The results must fit in a request of 4 MiB.
        with Stream(service.ConsumeRecords, ConsumeRecordsRequest(join=join)) as stream:
            while not stop.is_set():
                records = []
                for response in stream.receive_all():
                    kind = response.WhichOneof("kind")
                    if kind == "joined":
                        token = response.joined.resume_token
                    elif kind in ("gap", "topic_deleted", "warning"):
                        logging.warning("%s", response)
                    records += response.records.records
                if records:
                    commit(records)
            stream.finish()

    retry(attempt, give_up=stop.is_set)


def capitalize(record):
    return NewRecord(key=record.key if record.HasField("key") else None, value=record.value.upper())


if __name__ == "__main__":
    stop = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())
    group, source, target = sys.argv[1:]
    transform(connect(), group, source, target, capitalize, stop)
