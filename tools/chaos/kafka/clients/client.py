# The confluent-kafka client (librdkafka) for the leader kills. ../client-process.ts describes the arguments and the output.
import signal
import sys
import threading

from confluent_kafka import Consumer, Producer

brokers, topic, every_ms = sys.argv[1], sys.argv[2], float(sys.argv[3])
over = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: over.set())


def say(line):
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


def read():
    settings = {"bootstrap.servers": brokers, "group.id": topic, "auto.offset.reset": "earliest"}
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    while not over.is_set():
        message = consumer.poll(0.2)
        if message is None:
            continue
        if message.error() is None:
            say(f"read {message.value().decode()}")
    consumer.close()


reader = threading.Thread(target=read)
reader.start()
stopped = threading.Event()
threading.Thread(target=lambda: (sys.stdin.read(), stopped.set()), daemon=True).start()

producer = Producer({"bootstrap.servers": brokers, "acks": "all", "enable.idempotence": True})


def delivered(error, message):
    number = message.value().decode()
    say(f"acked {number}" if error is None else f"failed {number} {error}")


sent = 0
while not stopped.wait(every_ms / 1000):
    producer.produce(topic, str(sent), partition=sent % 3, on_delivery=delivered)
    producer.poll(0)
    sent += 1
producer.flush()
say(f"sent {sent}")
while not over.wait(0.2):
    pass
reader.join()
