// The bytes are those of Kafka 4.3.1 (TransactionLogKey and TransactionLogValue).

import type { PartitionIndex, ProducerEpoch, ProducerId } from '@tidemark/core';
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  NO_PARTITIONS,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  transactionStates,
  type Transaction,
  type TransactionalId,
  type TransactionPartitions,
  type TransactionRecord,
  type TransactionState,
} from '@tidemark/transaction';
import { expect } from 'chai';
import fc from 'fast-check';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const unhex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));
const KEY = '00000006636f70792d31';
const transactionalId = 'copy-1' as TransactionalId;

const partitionsOf = (topics: Readonly<Record<string, readonly number[]>>): TransactionPartitions =>
  new Map(Object.entries(topics).map(([name, indexes]) => [name, new Set(indexes as PartitionIndex[])]));

const decided: Transaction = {
  producerId: 4_001 as ProducerId,
  producerEpoch: 3 as ProducerEpoch,
  lastProducerEpoch: NO_PRODUCER_EPOCH,
  previousProducerId: 17 as ProducerId,
  nextProducerId: 4_002 as ProducerId,
  timeoutMs: 60_000,
  state: 'PrepareCommit',
  partitions: partitionsOf({ orders: [0, 7], __consumer_offsets: [12] }),
  startTimestampMs: 1_700_000_000_000,
  updateTimestampMs: 1_700_000_001_000,
  clientVersion: 2,
};
const idle: Transaction = {
  ...decided,
  producerEpoch: 0 as ProducerEpoch,
  previousProducerId: NO_PRODUCER_ID,
  nextProducerId: NO_PRODUCER_ID,
  state: 'Empty',
  partitions: NO_PARTITIONS,
  startTimestampMs: -1,
  clientVersion: 0,
};
const older: Transaction = {
  ...decided,
  previousProducerId: NO_PRODUCER_ID,
  nextProducerId: NO_PRODUCER_ID,
  clientVersion: 0,
};

const id = fc.integer({ min: -1, max: Number.MAX_SAFE_INTEGER }).map((value) => value as ProducerId);
const epoch = fc.integer({ min: -1, max: 2 ** 15 - 1 }).map((value) => value as ProducerEpoch);
const timestamp = fc.integer({ min: -1, max: Number.MAX_SAFE_INTEGER });
const anyTransaction: fc.Arbitrary<Transaction> = fc.record({
  producerId: id,
  previousProducerId: id,
  nextProducerId: id,
  producerEpoch: epoch,
  lastProducerEpoch: epoch,
  timeoutMs: fc.nat(),
  state: fc.constantFrom<TransactionState[]>(...transactionStates, 'Prepared'),
  partitions: fc.dictionary(fc.string({ minLength: 1, maxLength: 20 }), fc.array(fc.nat())).map(partitionsOf),
  startTimestampMs: timestamp,
  updateTimestampMs: timestamp,
  clientVersion: fc.constantFrom(0, 2),
});

describe('records of __transaction_state', () => {
  it('are those of Kafka', () => {
    const values: readonly (readonly [Transaction, string])[] = [
      [
        decided,
        '00010000000000000fa100030000ea600203076f726465727303000000000000000700135f5f636f6e73756d65725f6f666673657473020000000c000000018bcfe56be80000018bcfe56800030008000000000000001101080000000000000fa202020002',
      ],
      [idle, '00010000000000000fa100000000ea6000010000018bcfe56be8ffffffffffffffff00'],
    ];
    for (const [value, bytes] of values) {
      const encoded = encodeTransactionRecord({ transactionalId, value });
      expect(hex(encoded.key)).to.equal(KEY);
      expect(hex(encoded.value!)).to.equal(bytes);
      expect(decodeTransactionRecord(unhex(KEY), unhex(bytes))).to.deep.equal({
        ok: true,
        record: { transactionalId, value },
      });
    }
  });

  it('of earlier versions of Kafka can be read', () => {
    const values: readonly (readonly [Transaction, string])[] = [
      [
        { ...older, state: 'Ongoing', partitions: partitionsOf({ orders: [0, 7] }) },
        '00000000000000000fa100030000ea60010000000100066f72646572730000000200000000000000070000018bcfe56be80000018bcfe56800',
      ],
      [
        { ...older, state: 'CompleteCommit', partitions: NO_PARTITIONS },
        '00000000000000000fa100030000ea6004ffffffff0000018bcfe56be80000018bcfe56800',
      ],
    ];
    for (const [value, bytes] of values) {
      const decoded = decodeTransactionRecord(unhex(KEY), unhex(bytes));
      expect(decoded).to.deep.equal({ ok: true, record: { transactionalId, value } });
    }
  });

  it('of prepared transactions look to Kafka like ongoing ones with the maximum timeout', () => {
    const prepared: Transaction = { ...decided, state: 'Prepared', timeoutMs: 60_000 };
    const { key, value } = encodeTransactionRecord({ transactionalId, value: prepared });
    const [timeoutMs, state] = ['7fffffff', '01'];
    expect(hex(value!)).to.match(new RegExp(`^00010000000000000fa10003${timeoutMs}${state}`));
    expect(decodeTransactionRecord(key, value)).to.deep.equal({
      ok: true,
      record: { transactionalId, value: prepared },
    });
  });

  it('can be read after they were written', () => {
    fc.assert(
      fc.property(fc.option(anyTransaction, { nil: undefined }), (value) => {
        const record: TransactionRecord = { transactionalId, value };
        const { key, value: bytes } = encodeTransactionRecord(record);
        expect(decodeTransactionRecord(key, bytes)).to.deep.equal({ ok: true, record });
      }),
      { numRuns: 200 },
    );
  });

  it('with an unknown version or damage are rejected', () => {
    expect(decodeTransactionRecord(unhex('0001'), null)).to.include({ error: 'UNSUPPORTED_VERSION' });
    expect(decodeTransactionRecord(unhex(KEY), unhex('0002'))).to.include({ error: 'UNSUPPORTED_VERSION' });
    expect(decodeTransactionRecord(unhex(KEY), unhex('0001'))).to.include({ error: 'CORRUPT_MESSAGE' });
    expect(decodeTransactionRecord(unhex(`${KEY}00`), null)).to.include({ error: 'CORRUPT_MESSAGE' });
  });
});
