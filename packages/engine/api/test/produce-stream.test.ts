import { expect } from 'chai';
import { allowAllAuthorizer, ANONYMOUS_CALLER, streams, type BrokerContext } from '@tidemark/api';
import { deferred, NodeMemory, TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import type { ProduceStreamResponseData } from '@tidemark/messages';
import type { ProduceRequest } from '@tidemark/replica';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';

const PARTITION_COUNT = 5_000;
const PARTITION_MS = 1 / 32;

describe('a produce request with thousands of partitions', () => {
  it('is appended in short turns, and its stream continues before it is committed', async () => {
    let [appendedCount, chargedMs, isPaused] = [0, 0, false];
    const loop = new ManualLoop();
    const clock = { monotonicMs: () => appendedCount * PARTITION_MS } as Clock;
    const memory = new NodeMemory(clock, { heapBytes: Infinity, bufferBytes: Infinity }).open('');
    const [committed, firstWritten] = [deferred(), deferred()];
    const produce = ({ partitions }: ProduceRequest) => {
      const released = appendedCount === 0 ? firstWritten.promise : Promise.resolve();
      appendedCount += partitions.length;
      return { released, outcomes: committed.promise.then(() => partitions.map(() => ({}))) };
    };
    const use = (name: string, amount: number) => (chargedMs += name === 'request_percentage' ? amount : 0);
    const context = {
      clock,
      scheduler: new WorkScheduler(clock, loop),
      authorizer: allowAllAuthorizer,
      memoryShares: { openData: () => memory },
      metrics: { rpc: () => ({ observe() {} }) },
      producePath: { produce },
      quotas: { of: () => ({ waitMs: () => 0, use }) },
      tracing: { produce() {} },
      traffic: { of() {} },
    } as unknown as BrokerContext;
    let receive!: (message: object) => unknown;
    const sent: ProduceStreamResponseData[] = [];
    streams.produceStream.open(context, {
      caller: ANONYMOUS_CALLER,
      onMessage: (listener: typeof receive) => (receive = listener),
      onHalfClose() {},
      pause: () => (isPaused = true),
      resume: () => (isPaused = false),
      send: (message: ProduceStreamResponseData) => sent.push(message),
    } as never);

    // One more partition occurs in both the first and the last slice, and is therefore not appended.
    const repeated = PARTITION_COUNT;
    const indexes = [repeated, ...Array.from({ length: PARTITION_COUNT }, (_, at) => at), repeated];
    const batches = new Uint8Array(1);
    const partitions = indexes.map((partition) => ({ topic: 'a', topicId: '', partition, batches }));
    loop.nextTurn(() => receive({ request: { acks: 'ACKS_ALL', transactionalId: '', partitions } }));
    while (!loop.isIdle) {
      const startedMs = clock.monotonicMs();
      await loop.turn();
      expect(clock.monotonicMs() - startedMs).to.be.below(2 * TURN_MS);
      expect(isPaused).to.equal(appendedCount < PARTITION_COUNT);
    }
    expect(appendedCount).to.equal(PARTITION_COUNT);
    expect(chargedMs).to.equal(PARTITION_COUNT * PARTITION_MS);

    loop.nextTurn(() => committed.resolve());
    await loop.turn();
    expect(sent[0]!.response.results.map(({ partition }) => partition)).to.deep.equal(indexes);
    expect(memory.bufferBytes, 'the log still needs the first slice').to.equal(indexes.length);
    loop.nextTurn(() => firstWritten.resolve());
    await loop.turn();
    expect(memory.bufferBytes).to.equal(0);
  });
});
