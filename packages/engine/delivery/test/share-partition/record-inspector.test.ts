import { expect } from 'chai';
import type { Clock } from '@tidemark/core';
import { RecordInspector } from '@tidemark/delivery';
import { BatchBuilder, type Codecs } from '@tidemark/record';

describe('the inspection of records for a share group', () => {
  it('lets other work run while a slow filter is applied, and charges its time', async () => {
    const builder = new BatchBuilder({ capacityBytes: 4_096 });
    for (let at = 0; at < 100; at++) builder.append(0, null, null, []);
    const part = builder.build({});
    let nowMs = 0;
    const pausesMs: number[] = [];
    const clock = {
      monotonicMs: () => nowMs,
      wallMs: () => nowMs,
      setTimer: (_ms: number, callback: () => void) => {
        pausesMs.push(nowMs);
        queueMicrotask(callback);
      },
    } as unknown as Clock;
    // Each record takes a millisecond, and none matches.
    const filter = { matches: () => ++nowMs < 0 };
    const charged = { ms: 0, bytes: 0 };
    const charge = (ms: number, bytes: number): void => {
      charged.ms += ms;
      charged.bytes += bytes;
    };
    await new RecordInspector({ clock, codecs: {} as Codecs }).inspect(
      { window: { inspectFrom: 0 }, inspected: () => true } as never,
      { inspection: '', filter, isOrdered: false, expiration: undefined, agingMs: undefined },
      {
        firstOffset: 0,
        endOffset: 100,
        batches: [{ part, from: 0, to: part.length, firstOffset: 0, lastOffset: 99 }],
      },
      { waitMs: 0, charge },
    );
    expect(pausesMs).to.deep.equal([32, 64, 96]);
    expect(charged).to.deep.equal({ ms: 100, bytes: part.length });
  });
});
