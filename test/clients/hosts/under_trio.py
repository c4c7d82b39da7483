"""Prints what each kind of write does under trio, and then how many records are stored."""

import tidemark
import trio

blocking = tidemark.connect().topic("trio")


async def main():
    client = tidemark.aio.connect()
    for write in client.topic("trio").send, client.topic("trio").producer().send, client.queue("trio").add:
        try:
            await write(1)
        except tidemark.InvalidRequestError as error:
            print(error.message.split(",")[0])
    await trio.to_thread.run_sync(blocking.send, 2)


trio.run(main)
print([record.data for record in blocking.read()])
