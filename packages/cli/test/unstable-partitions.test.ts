// Open transactions that block consumers with `isolation.level=read_committed`: what is found, said and
// suggested.
import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { unstablePartitions, type OpenTransaction, type UnstablePartition } from '@tidemark/operations';
import {
  suggestTransactionFixes,
  describeBlockingTransactions,
} from '../src/commands/transaction/blocking-transactions-view.ts';

const NOW = 1_700_000_000_000;

const producer = (producerId: number, transactionStartOffset: number) => ({
  producerId,
  transactionStartOffset,
  producerEpoch: 0,
  lastSequence: 0,
  coordinatorEpoch: 0,
  lastTimestampMs: NOW - 90_000,
});

/** A cluster in which partition 0 is stable up to offset 10 and partition 1 up to its end. */
const admin = (
  responses: { topics?: Partial<Admin['topics']>; transactions?: Partial<Admin['transactions']> } = {},
): Admin =>
  ({
    topics: {
      listOffsets: (targets: readonly object[], { isolationLevel = '' } = {}) =>
        Promise.resolve(
          targets.map((each, at) => ({
            ...each,
            offset: isolationLevel === 'read_committed' ? [10, 25][at] : 25,
          })),
        ),
      describeProducers: () =>
        Promise.resolve([
          { topic: 'orders', partition: 0, producers: [producer(6, -1), producer(5, 14), producer(4, 10)] },
        ]),
      ...responses.topics,
    },
    transactions: {
      list: () =>
        Promise.resolve({ transactions: [{ transactionalId: 'copy-1', producerId: 4 }], incomplete: [] }),
      describe: (transactionalId: string) =>
        Promise.resolve({
          transactionalId,
          producerId: 4,
          state: 'Ongoing',
          startTimestampMs: NOW - 300_000,
        }),
      ...responses.transactions,
    },
  }) as unknown as Admin;

const ends = [0, 1].map((partition) => ({ topic: 'orders', partition, highWatermark: 25 }));

const copy1: OpenTransaction = {
  producerId: 4,
  transactionalId: 'copy-1',
  state: 'Ongoing',
  sinceTimestampMs: NOW - 300_000,
};
const unstable = (partition: number, transaction: OpenTransaction | undefined): UnstablePartition => ({
  topic: 'orders',
  partition,
  lastStableOffset: 10,
  highWatermark: 25,
  transaction,
});

describe('partitions with an open transaction', () => {
  it('are found with the oldest transaction', async () => {
    expect(await unstablePartitions(admin(), ends)).to.deep.equal([unstable(0, copy1)]);
  });

  it('are found with the producer ID if no coordinator reports the transaction', async () => {
    const list = () => Promise.resolve({ transactions: [], incomplete: [] });
    const [found] = await unstablePartitions(admin({ transactions: { list } }), ends);
    const unknown = { transactionalId: undefined, state: undefined };
    expect(found!.transaction).to.deep.equal({ producerId: 4, ...unknown, sinceTimestampMs: NOW - 90_000 });
  });

  it('are found without permission to describe producers', async () => {
    const describeProducers = () => Promise.reject(new TidemarkError('TOPIC_AUTHORIZATION_FAILED', 'no'));
    const found = await unstablePartitions(admin({ topics: { describeProducers } }), ends);
    expect(found).to.deep.equal([unstable(0, undefined)]);
  });

  it('are described once for each transaction', () => {
    expect(
      describeBlockingTransactions([unstable(0, copy1), unstable(1, copy1), unstable(2, undefined)], NOW),
    ).to.deep.equal([
      'orders 0-1: 30 records are waiting behind the last stable offsets, because the transaction of copy-1 (producer ID 4) has been open since 2023-11-14T22:08:20.000Z (5m 00s)',
      'orders 2: 15 records are waiting behind the last stable offset (10), because a transaction is open',
    ]);
  });

  it('lead to commands for this transaction, depending on its state', () => {
    const commands = (transaction: OpenTransaction): readonly string[] =>
      suggestTransactionFixes([unstable(0, transaction)]).map(({ command }) => command);
    const [describe, abort] = ['tidemark transaction describe copy-1', 'tidemark transaction abort copy-1'];
    expect(commands(copy1)).to.deep.equal([describe, abort]);
    expect(commands({ ...copy1, state: 'Prepared' })).to.deep.equal([describe, abort]);
    expect(commands({ ...copy1, state: 'PrepareCommit' }), 'already decided').to.deep.equal([describe]);
    expect(commands({ ...copy1, transactionalId: undefined })).to.deep.equal([
      'kafka-transactions.sh --bootstrap-server HOST:PORT abort --topic orders --partition 0 --start-offset 10',
    ]);
    expect(commands({ ...copy1, transactionalId: "it's; ls" })[1]).to.equal(
      "tidemark transaction abort 'it'\\''s; ls'",
    );
  });
});
