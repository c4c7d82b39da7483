"""Reads an event stream with httpx-sse, resumes it after every break, and prints each event as JSON."""

import json
import sys
import time

import httpx
from httpx_sse import connect_sse

url = sys.argv[1]
last_id, retry_seconds = "", 0.1
with httpx.Client(timeout=None, trust_env=False) as client:
    while True:
        try:
            headers = {"Last-Event-ID": last_id} if last_id else {}
            with connect_sse(client, "GET", url, headers=headers) as source:
                if source.response.status_code == 204:
                    break
                source.response.raise_for_status()
                for event in source.iter_sse():
                    print(json.dumps({"name": event.event, "data": event.json()}))
                    last_id = event.id
                    if event.retry is not None:
                        retry_seconds = event.retry / 1000
        except httpx.TransportError as error:
            print(json.dumps({"name": "broken", "data": {"error": repr(error)}}))
        time.sleep(retry_seconds)
