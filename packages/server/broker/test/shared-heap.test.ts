import { expect } from 'chai';
import { MEMORY_WAIT_MS, NodeMemory, type MemoryAccount } from '@tidemark/async';
import { SimClock } from '@tidemark/simulation';
import { SHARED_HEAP_CHECK_MS, shareHeap } from '../src/process/shared-heap.ts';

const MIB = 1024 * 1024;

describe('the heap of a node with 1 GiB', () => {
  it('is lent to clients until stored state needs it, and never holds more than 288 MiB of both', async () => {
    const clock = new SimClock();
    const memory = new NodeMemory(clock, { heapBytes: 208 * MIB, bufferBytes: 0 });
    const streams = new Set<MemoryAccount>();
    let stateMib = 80;
    const stop = shareHeap({
      clock,
      memory,
      heapBytes: 384 * MIB,
      stateBytes: () => stateMib * MIB,
      onFatal: (cause) => expect.fail(String(cause)),
    });
    /** Opens streams of 1 MiB until one is refused, and returns how many are open. */
    const fill = async (): Promise<number> => {
      await clock.advance(MEMORY_WAIT_MS + 2 * SHARED_HEAP_CHECK_MS);
      for (;;) {
        const end = (): void => {
          streams.delete(stream);
          stream.close();
        };
        const stream = memory.open('shop', { end });
        if (!stream.tryCharge(MIB)) return streams.size;
        streams.add(stream);
      }
    };
    expect(await fill()).to.equal(208);
    stateMib = 144;
    expect(await fill()).to.equal(144);
    stateMib = 100;
    expect(await fill()).to.equal(188);
    stop();
  });
});
