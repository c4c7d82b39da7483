"""Prints records as a member of a group, until Ctrl-C. Usage: python consume.py GROUP TOPIC"""

import logging
import signal
import sys
import threading

from connection import LIVENESS, Stream, open_channel, retry
from tidemark.v1.records_pb2 import ConsumeRecordsRequest as Request
from tidemark.v1.records_pb2_grpc import RecordServiceStub


def consume(group, topic, process, stop):
    token, number = b"", 0
    processed = set()  # The broker has not confirmed the acknowledgements of these records yet.

    def attempt():
        nonlocal token, number
        number += 1
        join = {"group": group, "topics": [topic], "liveness": LIVENESS}
        join.update(resume_token=token, stream_number=number, processed_delivery_ids=list(processed))
        # Each attempt has a new channel, because the old one may still use a dead host.
        with open_channel() as channel, Stream(RecordServiceStub(channel).ConsumeRecords, Request(join=join)) as stream:
            while not stop.is_set():
                response = stream.receive()
                kind = response.WhichOneof("kind")
                if kind == "joined":
                    token = response.joined.resume_token
                elif kind in ("lost", "gap", "topic_deleted", "warning"):
                    logging.warning("%s", response)
                processed.difference_update(response.acknowledged.delivery_ids, response.lost.delivery_ids)
                for record in response.records.records:
                    if stop.is_set():
                        break
                    process(record)
                    processed.add(record.delivery_id)
                    stream.send(Request(acknowledge={"delivery_ids": [record.delivery_id]}))
            stream.finish()  # This leaves the group, so that other members take over at once.

    retry(attempt, give_up=stop.is_set)


def show(record):
    print(record.key.decode(errors="replace"), record.value.decode(errors="replace"), flush=True)


if __name__ == "__main__":
    stop = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())
    consume(sys.argv[1], sys.argv[2], show, stop)
