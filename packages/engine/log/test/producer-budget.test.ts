import { expect } from 'chai';
import type { Clock, ProducerId } from '@tidemark/core';
import { SimPrng } from '@tidemark/simulation';
import { PRODUCER_BYTES, ProducerBudget, RETRY_WINDOW_MS } from '../src/producer/producer-budget.ts';
import { ProducerState } from '../src/producer/producer-state.ts';
import { append, batchOf, openLog, openLogManager } from './scenario.ts';

const LIMIT = 128;

function createNode() {
  const time = { nowMs: 0 };
  const budget = new ProducerBudget({ monotonicMs: () => time.nowMs } as Clock, LIMIT * PRODUCER_BYTES);
  const [busy, quiet] = [new ProducerState(Infinity), new ProducerState(Infinity)];
  budget.add(busy);
  budget.add(quiet);
  return { time, budget, busy, quiet };
}

function write(state: ProducerState, producerId: number, isTransactional = false): void {
  const batch = { producerEpoch: 0, baseSequence: 0, lastOffsetDelta: 0, maxTimestamp: 0 };
  state.add({ ...batch, producerId, isTransactional }, producerId, producerId, producerId);
}

describe('the producers of all partitions of a node', () => {
  it('do not grow with short-lived clients, and other partitions keep theirs', () => {
    const { time, budget, busy, quiet } = createNode();
    write(quiet, 0);
    write(busy, 0, true);
    for (let id = 1; id < 1_000; id++) {
      time.nowMs += RETRY_WINDOW_MS / 10;
      expect(budget.checkNewProducer(busy)).to.equal(undefined);
      write(busy, id);
    }
    expect(busy.size).to.be.within(LIMIT / 2 - 1, LIMIT / 2 + 5);
    expect([quiet.entry(0), busy.entry(0)]).not.to.include(undefined);
    expect(busy.forgottenAt(0).has(1)).to.equal(true);
  });

  it('are not forgotten while they may retry: the fullest partition refuses new ones until then', () => {
    const { time, budget, busy, quiet } = createNode();
    let count = 0;
    while (count < LIMIT && budget.checkNewProducer(busy) === undefined) write(busy, count++);
    expect(busy.size).to.equal(count);
    expect(budget.checkNewProducer(busy)?.message).to.include('state.max.bytes');
    expect(budget.checkNewProducer(quiet)).to.equal(undefined);
    time.nowMs += RETRY_WINDOW_MS;
    expect(budget.checkNewProducer(busy)).to.equal(undefined);
  });

  it('stay limited on a follower, and leave room for new ones after a restart', async () => {
    const settings = { producerBytes: LIMIT * PRODUCER_BYTES };
    const world = await openLogManager(undefined, settings);
    const log = await openLog(world);
    for (let producerId = 0; producerId < 3 * LIMIT; producerId++)
      append(log, batchOf({ producerId, producerEpoch: 0, baseSequence: 0 }));
    await log.flush();
    expect(log.producers.all.length).to.be.within(LIMIT, LIMIT + 4);
    const { producers } = await openLog(
      await openLogManager(world.disk.crash('nothing', new SimPrng(1)), settings),
    );
    expect(producers.checkNewProducer()).to.equal(undefined);
    expect(producers.all.at(-1)!.producerId).to.equal(3 * LIMIT - 1);
    expect(producers.mayHaveForgotten(0 as ProducerId)).to.equal(true);
  });
});
