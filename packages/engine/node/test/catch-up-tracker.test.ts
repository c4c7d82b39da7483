// When a node that started or returned has caught up.

import { expect } from 'chai';
import { applyRecords, MetadataImage, NO_LEADER, type MetadataRecord } from '@tidemark/controller';
import { failure, topicIdFromBytes, type BrokerId, type Failure, type Offset } from '@tidemark/core';
import { CatchUpTracker } from '@tidemark/node';
import { SimClock } from '@tidemark/simulation';

const ID = topicIdFromBytes(new Uint8Array(16).fill(1));

/** Broker 1 with one partition, which broker 2 leads alone. */
async function fixture(partition: object = {}) {
  const clock = new SimClock();
  const listeners: ((image: MetadataImage, previous: MetadataImage) => void)[] = [];
  const state = {
    image: MetadataImage.empty(),
    missingVote: undefined as Failure | undefined,
    hasController: true,
    isLeaderFaulty: false,
    onImage: (listener: (typeof listeners)[number]) => {
      listeners.push(listener);
      return () => undefined;
    },
    readBarrier: () =>
      Promise.resolve(
        state.hasController
          ? ({ ok: true, offset: 0 as Offset } as const)
          : failure('NOT_CONTROLLER', 'none'),
      ),
  };
  const apply = (...records: object[]): void => {
    const previous = state.image;
    state.image = applyRecords(previous, records as MetadataRecord[], previous.offset + 1);
    for (const listener of listeners) listener(state.image, previous);
  };
  const broker = { type: 'registerBroker', incarnationId: ID, directoryId: ID, endpoints: [], rack: '' };
  const key = { topicId: ID, partition: 0 };
  const leadership = { replicas: [1, 2], isr: [2], leader: 2, leaderEpoch: 0, partitionEpoch: 0 };
  apply(
    ...[1, 2].map((brokerId) => ({ ...broker, brokerId, brokerEpoch: brokerId - 1, fenced: false })),
    { type: 'topic', topicId: ID, name: 'orders' },
    { type: 'partition', ...key, ...leadership, ...partition },
  );
  const catchUp = new CatchUpTracker({
    metadata: state,
    broker: 1 as BrokerId,
    isLeaderFaulty: () => state.isLeaderFaulty,
    clock,
    requestTimeoutMs: 1_000,
    retryBackoffMs: 20,
    onFatal: (cause) => expect.fail(String(cause)),
  });
  await clock.advance(1);
  const change = (fields: object) => apply({ type: 'partitionChange', ...key, ...fields });
  const fence = (fenced: boolean) => apply({ type: 'brokerChange', brokerId: 1, brokerEpoch: 0, fenced });
  return { clock, state, catchUp, change, fence };
}

describe('catching up', () => {
  it('waits for the vote and for replicas', async () => {
    const { state, catchUp, change } = await fixture();
    state.missingVote = failure('REPLICA_NOT_AVAILABLE', 'Not yet.');
    expect(catchUp.pending?.what).to.equal('vote');
    state.missingVote = undefined;
    expect(catchUp.pending?.message).to.equal('replicas are not in sync yet: orders-0');
    change({ isr: [2, 1] });
    expect(catchUp.pending).to.equal(undefined);
  });

  it('ignores later lag, but starts again after the broker was fenced', async () => {
    const { catchUp, change, fence } = await fixture({ isr: [2, 1] });
    expect(catchUp.pending).to.equal(undefined);
    change({ isr: [2] });
    expect(catchUp.pending).to.equal(undefined);
    fence(true);
    fence(false);
    expect(catchUp.pending?.what).to.equal('replicas');
  });

  it('waits for a partition only while it has a working leader', async () => {
    const { state, catchUp, change } = await fixture({ leader: NO_LEADER, isr: [], elr: [2] });
    expect(catchUp.pending).to.equal(undefined);
    change({ leader: 2, isr: [2], elr: [] });
    expect(catchUp.pending?.what).to.equal('replicas');
    state.isLeaderFaulty = true;
    expect(catchUp.pending).to.equal(undefined);
  });

  it('does not wait for a reassignment', async () => {
    const { catchUp } = await fixture({ addingReplicas: [1] });
    expect(catchUp.pending).to.equal(undefined);
  });

  it('needs the active controller after it was out of contact', async () => {
    const { clock, state, catchUp } = await fixture({ isr: [2, 1] });
    state.hasController = false;
    catchUp.reset();
    await clock.advance(100);
    expect(catchUp.pending?.what).to.equal('metadata');
    state.hasController = true;
    await clock.advance(100);
    expect(catchUp.pending).to.equal(undefined);
  });
});
