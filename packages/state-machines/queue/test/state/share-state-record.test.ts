// The bytes are those of Kafka 4.3.1 (ShareCoordinatorRecordSerde).

import type { PartitionIndex, TopicId } from '@tidemark/core';
import { decodeShareStateRecord, encodeShareStateRecord, type ShareStateRecord } from '@tidemark/queue';
import { expect } from 'chai';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const unhex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));

const id = {
  groupId: 'workers',
  topicId: 'AAECAwQFBgcICQoLDA0ODw' as TopicId,
  partition: 3 as PartitionIndex,
};

const snapshot: ShareStateRecord = {
  id,
  type: 'snapshot',
  value: {
    snapshotEpoch: 2,
    stateEpoch: 1,
    leaderEpoch: 7,
    startOffset: 1_000,
    completeCount: 5,
    createTimestampMs: 1_700_000_000_000,
    writeTimestampMs: 1_700_000_001_000,
    batches: [
      { firstOffset: 1_000, lastOffset: 1_009, state: 'available', deliveryCount: 2 },
      { firstOffset: 1_010, lastOffset: 1_014, state: 'acknowledged', deliveryCount: 0 },
    ],
  },
};

const update: ShareStateRecord = {
  id,
  type: 'update',
  value: {
    snapshotEpoch: 2,
    leaderEpoch: 7,
    startOffset: 1_005,
    completeCount: -1,
    batches: [{ firstOffset: 1_015, lastOffset: 1_019, state: 'archived', deliveryCount: 5 }],
  },
};

const ID = '0007776f726b657273000102030405060708090a0b0c0d0e0f00000003';
const SNAPSHOT_VALUE =
  '000000000002000000010000000700000000000003e80000018bcfe568000000018bcfe56be80300000000000003e8' +
  '00000000000003f10000020000000000000003f200000000000003f60200000001000400000005';
const UPDATE_VALUE = '0000000000020000000700000000000003ed0200000000000003f700000000000003fb0400050000';

describe('records of __share_group_state', () => {
  it('have the bytes of Kafka', () => {
    for (const [record, key, value] of [
      [snapshot, `0000${ID}`, SNAPSHOT_VALUE],
      [update, `0001${ID}`, UPDATE_VALUE],
      [{ id, type: 'update', value: undefined }, `0001${ID}`, undefined],
    ] as const) {
      const encoded = encodeShareStateRecord(record);
      expect(hex(encoded.key)).equal(key);
      expect(encoded.value && hex(encoded.value)).equal(value ?? null);
      expect(decodeShareStateRecord(encoded.key, encoded.value)).deep.equal({ ok: true, record });
    }
  });

  it('keep locks and missing dead letters', () => {
    const batches = [
      {
        firstOffset: 1,
        lastOffset: 1,
        state: 'available',
        deliveryCount: 1,
        lockOrDelay: { timestampMs: 1_700_000_000_010, waitMs: 500, member: 'a' },
      },
      {
        firstOffset: 2,
        lastOffset: 9,
        state: 'archived',
        deliveryCount: 5,
        deadLetterReason: 'deliveries exhausted',
      },
    ] as const;
    const record: ShareStateRecord = { id, type: 'snapshot', value: { ...snapshot.value!, batches } };
    const { key, value } = encodeShareStateRecord(record);
    expect(decodeShareStateRecord(key, value)).deep.equal({ ok: true, record });
  });

  it('are rejected if they are damaged or newer', () => {
    const decoded = (key: string, value: string): string => {
      const response = decodeShareStateRecord(unhex(key), unhex(value));
      return response.ok ? 'ok' : response.error;
    };
    expect(decoded(`0002${ID}`, UPDATE_VALUE)).equal('UNSUPPORTED_VERSION');
    expect(decoded(`0001${ID}`, `0001${UPDATE_VALUE.slice(4)}`)).equal('UNSUPPORTED_VERSION');
    expect(decoded(`0001${ID}`, UPDATE_VALUE.slice(2, -2))).equal('CORRUPT_MESSAGE');
    expect(decoded(`0001${ID}`, `${UPDATE_VALUE}00`)).equal('CORRUPT_MESSAGE');
  });
});
