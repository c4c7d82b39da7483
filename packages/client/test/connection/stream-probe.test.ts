import { expect } from 'chai';
import { SLOW_LINK_BYTES_PER_MS } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import { StreamProbe } from '../../src/connection/stream-probe.ts';

function start(bytesPerMs: number) {
  const clock = new SimClock();
  const probedMs: number[] = [];
  const silencesMs: number[] = [];
  const probe = new StreamProbe({
    clock,
    stream: { connectionBytes: () => bytesPerMs * clock.monotonicMs() },
    probe: () => probedMs.push(clock.monotonicMs()),
    onSilent: (silentMs) => silencesMs.push(silentMs),
  });
  return { clock, probe, probedMs, silencesMs };
}

describe('the probe of a stream', () => {
  it('is sent once for each silence, which is reported until the broker responds', async () => {
    const { clock, probe, probedMs, silencesMs } = start(0);
    await clock.advance(6_100);
    probe.heard();
    await clock.advance(2_000);
    expect(probedMs).to.deep.equal([1_500, 7_600]);
    expect(silencesMs).to.deep.equal([2_000, 4_000, 6_000, 2_000]);
  });

  it('adds up no silence while a large message arrives on the slowest link', async () => {
    const { clock, silencesMs } = start(SLOW_LINK_BYTES_PER_MS);
    await clock.advance(60_000);
    expect(Math.max(...silencesMs)).to.be.at.most(2_000);
  });
});
