# aiokafka's consumer. ../zone-consumer.ts describes the arguments and the output.
import asyncio
import logging
import sys

from aiokafka import AIOKafkaConsumer


async def main(brokers, topic, rack):
    async with AIOKafkaConsumer(
        topic, bootstrap_servers=brokers, client_rack=rack, auto_offset_reset="earliest", isolation_level="read_committed"
    ) as consumer:
        async for message in consumer:
            print(message.value.decode(), flush=True)


logging.disable()
asyncio.run(main(*sys.argv[1:]))
