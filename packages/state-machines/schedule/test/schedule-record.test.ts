import {
  encodeUtf8,
  type LeaderEpoch,
  type Offset,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { decodeScheduleRecord, encodeScheduleRecord, type ScheduleRecord } from '@tidemark/schedule';
import { expect } from 'chai';
import { orders as destination } from './schedules.ts';

const offset = (2 ** 40) as Offset;
const progress = {
  accepted: { leaderEpoch: -1 as LeaderEpoch, offset: -1 as Offset },
  producerEpoch: 3 as ProducerEpoch,
  nextSequence: 2 ** 31 - 1,
  delivering: [offset, 5 as Offset],
};
const records: readonly ScheduleRecord[] = [
  { type: 'producer', producerId: 1_000 as ProducerId },
  { type: 'progress', destination, progress },
  {
    type: 'waiting',
    destination,
    offset,
    source: { leaderEpoch: 7 as LeaderEpoch, offset: 3 as Offset },
    dueMs: 1_700_000_000_000,
    payload: encodeUtf8('order 17'),
  },
  { type: 'forgotten', destination },
  { type: 'cancelled', destination, offset },
  { type: 'removed', destination, offset },
  { type: 'progress', destination, progress: { ...progress, delivering: [], recurring: 'report' } },
  {
    type: 'recurring',
    destination,
    name: 'report',
    expression: '0 0 12 * * ?',
    timeZone: 'UTC',
    dueMs: 1_700_000_000_000,
    payload: encodeUtf8('report'),
  },
  {
    type: 'waiting',
    destination,
    offset,
    source: progress.accepted,
    dueMs: 1,
    payload: encodeUtf8('a'),
    owner: 'User:ann',
  },
  {
    type: 'recurring',
    destination,
    name: 'report',
    expression: '0 0 12 * * ?',
    timeZone: 'UTC',
    dueMs: 1,
    payload: encodeUtf8('a'),
    owner: { principal: 'User:ann', host: '10.0.0.1', clientId: 'reports', hadPassword: true },
  },
  { type: 'recurringRemoved', destination, name: 'report' },
  { type: 'occurrence', destination, name: 'report', dueMs: 1_700_000_000_000, lastMs: 1_600_000_000_000 },
  { type: 'occurrence', destination, name: 'report', dueMs: undefined },
];

describe('records of __schedules', () => {
  it('are read as they were written', () => {
    for (const record of records) {
      const { key, value } = encodeScheduleRecord(record);
      expect(decodeScheduleRecord(key, value)).to.deep.equal({ ok: true, record });
    }
  });

  it('are rejected if they are cut off', () => {
    for (const record of records) {
      const { key, value } = encodeScheduleRecord(record);
      expect(decodeScheduleRecord(key.subarray(0, -1), value)).to.include({ error: 'CORRUPT_MESSAGE' });
      if (value === null) continue;
      expect(decodeScheduleRecord(key, value.subarray(0, -1))).to.include({ error: 'CORRUPT_MESSAGE' });
    }
  });

  it('of a newer version are rejected', () => {
    for (const record of records) {
      const { key, value } = encodeScheduleRecord(record);
      if (value !== null) value[0] = 9;
      if (value !== null)
        expect(decodeScheduleRecord(key, value)).to.include({ error: 'UNSUPPORTED_VERSION' });
      key[0] = 9;
      expect(decodeScheduleRecord(key, value)).to.include({ error: 'UNSUPPORTED_VERSION' });
    }
  });
});
