import { expect } from 'chai';
import {
  failure,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import type { ProduceOutcome, TransactionVerificationRequest, TransactionMarker } from '@tidemark/replica';
import { at, batch, from, ReplicaNode } from './replica-node.ts';

interface Stamp {
  readonly producerId?: number;
  readonly epoch?: number;
  readonly sequence?: number;
  readonly isTransactional?: boolean;
}

function written(value: string, stamp: Stamp = {}): Uint8Array {
  const { producerId = 7, epoch = 0, sequence = 0, isTransactional = true } = stamp;
  const builder = new BatchBuilder({ capacityBytes: 128 });
  builder.append(1_800_000_000_000, null, new TextEncoder().encode(value));
  return builder.build({ producerId, producerEpoch: epoch, baseSequence: sequence, isTransactional }).slice();
}

/** Confirms joins only when the test says so. */
class Coordinator {
  readonly joins: TransactionVerificationRequest[] = [];
  readonly #responses: ((failed: Failure | undefined) => void)[] = [];

  join(request: TransactionVerificationRequest): Promise<Failure | undefined> {
    this.joins.push(request);
    return new Promise((resolve) => this.#responses.push(resolve));
  }

  respond(failed?: Failure): void {
    this.#responses.shift()!(failed);
  }
}

const outcomeOf = ({ failure: failed, receipt }: ProduceOutcome): string | number =>
  failed?.error ?? receipt!.baseOffset;

describe('a partition in a transaction (KIP-890)', () => {
  let node: ReplicaNode;
  let coordinator: Coordinator;
  let topicId: TopicId;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    topicId = await node.createTopic('t');
    coordinator = new Coordinator();
    node.features.transactions.join = (request) => coordinator.join(request);
  });
  afterEach(() => node.close());

  const mark = (marker: Partial<TransactionMarker> = {}): Promise<Failure | undefined> =>
    node.clock.settle(
      node.replicas.appendMarker(
        { topic: 't' as TopicName, topicId, partition: 0 as PartitionIndex },
        {
          producerId: 7 as ProducerId,
          producerEpoch: 1 as ProducerEpoch,
          coordinatorEpoch: 0,
          transactionVersion: 2,
          committed: true,
          ...marker,
        },
        1_000,
      ),
    );
  const endOffset = async (isolationLevel?: 'read_committed'): Promise<number> => {
    const query = {
      address: at('t'),
      currentLeaderEpoch: undefined,
      query: { kind: 'end' },
      isolationLevel,
    } as const;
    return (await node.clock.settle(node.replicas.listOffsets([query])))[0]!.offset;
  };
  /** Writes the first batch of a transaction. */
  const begin = async (value: string, stamp?: Stamp): Promise<void> => {
    const producing = node.beginTransactional('t', written(value, stamp));
    coordinator.respond();
    await node.clock.settle(producing);
  };

  it('joins before the first batch is appended, and keeps the order of the batches that wait', async () => {
    const first = node.beginTransactional('t', written('a'));
    const second = node.beginTransactional('t', written('b', { sequence: 1 }));
    const other = await node.clock.settle(node.begin('t', batch('plain')));
    expect(outcomeOf(other), 'other producers do not wait').to.equal(0);
    expect(coordinator.joins).to.deep.equal([
      {
        transactionalId: 'tx',
        producerId: 7,
        producerEpoch: 0,
        supportsJoin: true,
        partition: { topic: 't', topicId, partition: 0 },
      },
    ]);
    coordinator.respond();
    expect((await node.clock.settle(Promise.all([first, second]))).map(outcomeOf)).to.deep.equal([1, 2]);
    const third = node.beginTransactional('t', written('c', { sequence: 2 }), { transactionalId: 'any' });
    expect(outcomeOf(await node.clock.settle(third)), 'it has joined').to.equal(3);
    expect(coordinator.joins).to.have.length(1);
  });

  for (const [name, value, error] of [
    ['access.mode', 'read-only', 'POLICY_VIOLATION'],
    ['unroutable.policy', 'reject', 'INVALID_RECORD'],
  ] as const) {
    it(`applies ${name} as it is after the join, but not to the retry of a stored batch`, async () => {
      await begin('a');
      const joining = node.beginTransactional('t', written('b', { producerId: 8 }));
      node.change({ type: 'topicConfig', topicId, name, value });
      coordinator.respond();
      expect(outcomeOf(await node.clock.settle(joining))).to.equal(error);
      expect(outcomeOf(await node.clock.settle(node.beginTransactional('t', written('a'))))).to.equal(0);
    });
  }

  it('rejects all waiting batches if it cannot join', async () => {
    const sent = [0, 1].map((sequence) =>
      node.beginTransactional('t', written('a', { sequence }), { supportsJoin: false }),
    );
    coordinator.respond(failure('TRANSACTION_ABORTABLE'));
    const outcomes = (await node.clock.settle(Promise.all(sent))).map(outcomeOf);
    expect(outcomes).to.deep.equal(['TRANSACTION_ABORTABLE', 'TRANSACTION_ABORTABLE']);
    const late = node.beginTransactional('t', written('b', { sequence: 1 }), { supportsJoin: false });
    coordinator.respond();
    expect(outcomeOf(await node.clock.settle(late)), 'its predecessor is missing').to.equal(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
    );
    expect(await endOffset()).to.equal(0);
  });

  it('rejects a batch whose transaction ended while it was joining', async () => {
    const late = node.beginTransactional('t', written('a'), { supportsJoin: false });
    expect(
      await mark({ producerEpoch: 0 as ProducerEpoch, transactionVersion: 0, committed: false }),
    ).to.equal(undefined);
    coordinator.respond();
    expect(outcomeOf(await node.clock.settle(late))).to.equal('INVALID_TXN_STATE');
    expect(await endOffset('read_committed'), 'nothing is left open').to.equal(1);
  });

  it('needs a transactional ID, and a first sequence of 0', async () => {
    const nameless = await node.produce('t', written('a'));
    expect(outcomeOf(nameless)).to.equal('TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
    const gap = await node.clock.settle(node.beginTransactional('t', written('a', { sequence: 3 })));
    expect(outcomeOf(gap)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(JSON.stringify(gap)).to.include('the topic was deleted and created again');
    expect(coordinator.joins).to.deep.equal([]);
  });

  it('responds to a repeated batch without joining again', async () => {
    await begin('a');
    expect(outcomeOf(await node.clock.settle(node.beginTransactional('t', written('a'))))).to.equal(0);
    await mark();
    const ended = await node.clock.settle(node.beginTransactional('t', written('a')));
    expect(outcomeOf(ended)).to.equal('INVALID_PRODUCER_EPOCH');
    expect(coordinator.joins).to.have.length(1);
  });

  it('ends with a marker, which can be repeated', async () => {
    await begin('a');
    expect((await mark({ producerEpoch: 0 as ProducerEpoch }))?.error).to.equal('INVALID_PRODUCER_EPOCH');
    expect(await endOffset('read_committed')).to.equal(0);
    expect(await mark({ coordinatorEpoch: 2 })).to.equal(undefined);
    expect(await mark({ coordinatorEpoch: 2 })).to.equal(undefined);
    expect((await mark({ coordinatorEpoch: 1 }))?.error).to.equal('TRANSACTION_COORDINATOR_FENCED');
    expect(await endOffset('read_committed')).to.equal(3);
    const unknown = { topic: 'none' as TopicName, topicId, partition: 0 as PartitionIndex };
    const marker = {
      producerId: 7,
      producerEpoch: 2,
      coordinatorEpoch: 2,
      transactionVersion: 2,
      committed: true,
    };
    const nowhere = await node.replicas.appendMarker(unknown, marker as TransactionMarker, 1_000);
    expect(nowhere?.error).to.not.equal(undefined);
  });

  it('is read up to the last stable offset, with its aborted transactions', async () => {
    await node.produce('t', batch('plain'));
    await begin('a');
    await node.produce('t', batch('behind'));
    const read = async (
      offset: number,
      minBytes = 1,
    ): Promise<{ count: number; aborted: readonly object[] }> => {
      const response = await node.poll([from('t', offset)], 500, minBytes, 'read_committed');
      const [outcome] = response.outcomes;
      return { count: outcome!.nextOffset - offset, aborted: outcome!.aborted };
    };
    expect((await node.clock.settle(read(0))).count).to.equal(1);
    const waiting = read(1);
    let hasResponse = false;
    void waiting.then(() => (hasResponse = true));
    await node.produce('t', batch('more'));
    await node.clock.advance(100);
    expect(hasResponse, 'data behind an open transaction does not wake the reader').to.equal(false);
    await mark({ committed: false });
    expect(await waiting).to.deep.equal({
      count: 4,
      aborted: [{ producerId: 7, firstOffset: 1, lastOffset: 4, lastStableOffset: 5 }],
    });
    const { outcomes } = await node.clock.settle(node.poll([from('t')], 0));
    expect(outcomes[0]).to.include({ lastStableOffset: 5, highWatermark: 5 });
    expect(outcomes[0]!.aborted, 'other readers get all records').to.deep.equal([]);
  });
});
