#!/usr/bin/env bash
# confluent-kafka 2.16.2 (librdkafka): an idempotent producer can write a record twice when the leader changes, and reports no error.
#
# A leader that loses its role answers NOT_LEADER_OR_FOLLOWER also for a batch that it has appended, and that batch can survive. If a later batch
# then gets OUT_OF_ORDER_SEQUENCE_NUMBER, because one between them was refused, librdkafka raises its epoch and numbers all unacknowledged
# batches from 0. No broker can recognize the first batch after that. One request in flight avoids it.
# https://github.com/confluentinc/librdkafka/issues/4953 reports such duplicates with Apache Kafka.
#
# The broker here is a stub with Kafka's rules for sequence numbers. It appends `b` and loses its role, refuses the next request, and then leads
# again. In the output, `b@1.0` is the record `b`, written in epoch 1 with sequence number 0.
#
# Needs Python 3 with pip.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m pip install --quiet --disable-pip-version-check --root-user-action ignore --only-binary :all: --target "$folder" confluent-kafka==2.16.2

cat >send.py <<'PY'
import socketserver, threading, time
from struct import pack, unpack_from
from confluent_kafka import Producer

PRODUCE, FETCH, METADATA, API_VERSIONS, INIT_PRODUCER_ID = 0, 1, 3, 18, 22
# librdkafka uses the current record format only if the broker also offers Fetch 4.
VERSIONS = {PRODUCE: 3, FETCH: 4, METADATA: 1, API_VERSIONS: 0, INIT_PRODUCER_ID: 0}
NOT_LEADER, UNSUPPORTED_VERSION, OUT_OF_ORDER = 6, 35, 45
text = lambda value: pack(">h", len(value)) + value

class Broker(socketserver.StreamRequestHandler):
    def handle(self):
        while size := self.rfile.read(4):
            request = self.rfile.read(int.from_bytes(size, "big"))
            response = request[4:8] + self.respond(*unpack_from(">hh", request), request)
            self.wfile.write(pack(">i", len(response)) + response)

    def respond(self, key, version, request):
        if key == API_VERSIONS:
            ranges = b"".join(pack(">hhh", api, 0, newest) for api, newest in VERSIONS.items())
            return pack(">hi", UNSUPPORTED_VERSION if version else 0, len(VERSIONS)) + ranges
        if key == METADATA:
            broker = pack(">ii", 1, 1) + text(b"127.0.0.1") + pack(">ihi", self.server.server_address[1], -1, 1)
            return broker + pack(">ih", 1, 0) + text(b"orders") + pack(">bihiiiiii", 0, 1, 0, 0, 1, 1, 1, 1, 1)
        if key == INIT_PRODUCER_ID:
            return pack(">ihqh", 0, 0, 7, 0)
        batch = request[request.index(b"orders") + 18 :]
        error = self.append(chr(batch[-2]), *unpack_from(">hi", batch, 51))
        return pack(">i", 1) + text(b"orders") + pack(">iihqqi", 1, 0, error, len(self.server.log) - 1, -1, 0)

    def append(self, value, epoch, sequence):
        log = self.server.log
        self.server.requests += 1
        if self.server.requests == 3:
            return NOT_LEADER
        if (value, epoch, sequence) in log:
            return 0
        if sequence != sum(1 for _, stored_epoch, _ in log if stored_epoch == epoch):
            return OUT_OF_ORDER
        log.append((value, epoch, sequence))
        if self.server.requests != 2:
            return 0
        time.sleep(1)  # The wait for the followers, during which the producer sends its next batches.
        return NOT_LEADER

for in_flight in (5, 1):
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Broker)
    server.daemon_threads, server.log, server.requests = True, [], 0
    threading.Thread(target=server.serve_forever, daemon=True).start()
    producer = Producer({
        "bootstrap.servers": f"127.0.0.1:{server.server_address[1]}", "enable.idempotence": True, "max.in.flight": in_flight,
        "batch.num.messages": 1, "log_level": 0,
    })
    errors = []
    for values in ("a", "bcd"):
        for value in values:
            producer.produce("orders", value, on_delivery=lambda error, _: error and errors.append(error))
        assert producer.flush(30) == 0
    print(f"max.in.flight={in_flight}:", *(f"{value}@{epoch}.{sequence}" for value, epoch, sequence in server.log), f"errors={errors}")
PY

seen=$(python3 send.py)
expected='max.in.flight=5: a@0.0 b@0.1 b@1.0 c@1.1 d@1.2 errors=[]
max.in.flight=1: a@0.0 b@0.1 c@0.2 d@0.3 errors=[]'
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
