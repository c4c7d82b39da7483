"""Which turns of a client run together. The shared suite tests real crashes."""

import asyncio

import pytest

from tidemark import _gate


@pytest.mark.parametrize("is_last_attempt", [False, True])
@pytest.mark.parametrize("is_other_suspect", [False, True])
def test_a_slow_suspect_stays_alone_only_in_its_last_attempt(monkeypatch, is_last_attempt, is_other_suspect):
    monkeypatch.setattr(_gate, "PATIENCE_SECONDS", 0)
    gate = _gate.Gate()

    async def other():
        async with gate.enter(alone=is_other_suspect, is_last_attempt=False) as is_alone:
            return is_alone

    async def main():
        async with gate.enter(alone=True, is_last_attempt=is_last_attempt):
            turn = asyncio.create_task(other())
            for _ in range(20):
                await asyncio.sleep(0)
            assert turn.done() != is_last_attempt
        assert await turn == (is_last_attempt and is_other_suspect)

    asyncio.run(main())
