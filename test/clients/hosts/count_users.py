"""A Django worker with a blocking and an async handler, whose connections last for ever.

It runs one job with each handler for every line of its input, and prints their results.
"""

import asyncio
import os
import sys

import django
import tidemark
from django.conf import settings

os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
settings.DATABASES["default"]["CONN_MAX_AGE"] = None
django.setup()
# The threads of the pool would otherwise end during a slow restart, and take their connections with them.
tidemark._threads.IDLE_SECONDS = 3600


async def main():
    from django.contrib.auth.models import User

    async def count(job):
        return await User.objects.acount()

    async with tidemark.aio.connect() as client:
        queues = [client.queue(name, attempts=1) for name in ("count-blocking", "count-async")]
        queues[0].process(lambda job: User.objects.count())
        queues[1].process(count)
        while await asyncio.to_thread(sys.stdin.readline):
            print(*[await queue.wait((await queue.add()).id) for queue in queues])


asyncio.run(main())
