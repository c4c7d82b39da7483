"""Takes orders, and serves the page that follows them. An order needs only PostgreSQL, and no broker."""

import json
import logging
import os
import random
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Annotated, Literal
from uuid import UUID

import httpx
from fastapi import FastAPI, Header
from fastapi.responses import FileResponse, StreamingResponse
from psycopg_pool import AsyncConnectionPool
from pydantic import BaseModel, Field

PRICES_IN_CENTS = {"tea": 350, "jam": 420, "honey": 690}
# A larger application has this in a migration, next to the output of `tidemark outbox install --print`.
SCHEMA = """CREATE TABLE IF NOT EXISTS orders (
    id uuid PRIMARY KEY, email text NOT NULL, item text NOT NULL, quantity int NOT NULL, unit_cents int NOT NULL
)"""

# The check replaces connections that a restart of PostgreSQL has broken.
pool = AsyncConnectionPool(os.environ["DATABASE_URL"], open=False, check=AsyncConnectionPool.check_connection)
# A broker sends a comment every 10 s, so 30 s of silence mean that it is gone.
http = httpx.AsyncClient(timeout=httpx.Timeout(3, read=30), limits=httpx.Limits(max_connections=1000))


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with pool, http:
        async with pool.connection() as db:
            await db.execute(SCHEMA)
        yield


app = FastAPI(lifespan=lifespan)


class Order(BaseModel):
    email: str = Field(pattern=r"^[\w.+-]+@[\w.-]+$", max_length=254)
    item: Literal["tea", "jam", "honey"]
    quantity: int = Field(ge=1, le=100)


@app.put("/orders/{order_id}", status_code=204)
async def place_order(order_id: UUID, order: Order) -> None:
    """The customer chooses the ID, and so can safely repeat a request that got no response."""
    key, unit_cents = str(order_id), PRICES_IN_CENTS[order.item]
    async with pool.connection() as db, db.transaction():
        inserted = await db.execute(
            "INSERT INTO orders VALUES (%s, %s, %s, %s, %s) ON CONFLICT (id) DO NOTHING",
            (order_id, order.email, order.item, order.quantity, unit_cents),
        )
        if inserted.rowcount == 0:
            return
        # These records are committed together with the row. The relay then moves them to the cluster.
        send = "SELECT tidemark.send(%s, %s, key => %s)"
        placed = {"id": key, **order.model_dump(), "unitCents": unit_cents}
        await db.execute(send, ("orders", json.dumps(placed), key))
        update = {"step": "placed", "item": order.item, "quantity": order.quantity}
        await db.execute(send, ("order-updates", json.dumps(update), key))


@app.get("/updates")
async def follow_updates(last_event_id: Annotated[str | None, Header()] = None) -> StreamingResponse:
    """Passes on the event stream of a broker. A real shop checks the user's login here."""
    broker = random.choice(os.environ["TIDEMARK_BROKERS"].split(","))
    url = f"http://{broker}/v1/topics/order-updates/records?follow=true"
    headers = {"Last-Event-ID": last_event_id} if last_event_id else {}

    async def events() -> AsyncIterator[bytes]:
        # When this stream ends, the browser returns after a second with its last ID, which any broker accepts.
        yield b"retry: 1000\n"
        try:
            async with http.stream("GET", url, headers=headers) as response:
                async for chunk in response.raise_for_status().aiter_bytes():
                    yield chunk
        except httpx.HTTPError as error:
            logging.warning("the updates from %s have ended: %r", broker, error)

    return StreamingResponse(events(), media_type="text/event-stream", headers={"Cache-Control": "no-store"})


@app.get("/")
async def page() -> FileResponse:
    return FileResponse(Path(__file__).with_name("index.html"))
