# librdkafka's consumer. ../zone-consumer.ts describes the arguments and the output.
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

brokers, topic, rack = sys.argv[1:]
consumer = Consumer({
    "bootstrap.servers": brokers,
    "client.rack": rack,
    "group.id": "unused",
    "enable.auto.commit": False,
    "auto.offset.reset": "earliest",
    "log_level": 0,
})
partitions = consumer.list_topics(topic).topics[topic].partitions
consumer.assign([TopicPartition(topic, each, OFFSET_BEGINNING) for each in partitions])
while True:
    message = consumer.poll(1)
    if message is not None:
        print(message.error() or message.value().decode(), flush=True)
