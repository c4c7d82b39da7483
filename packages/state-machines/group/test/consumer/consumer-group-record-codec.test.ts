// Records of groups with the consumer protocol, compared with bytes from Kafka's schemas.

import { decodeGroupRecord, encodeGroupRecord, partitionKey } from '@tidemark/group';
import type { GroupId, GroupRecord, InstanceId, MemberId } from '@tidemark/group';
import { expect } from 'chai';
import { topicIdOf } from './topics.ts';

const toHex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const fromHex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));

const groupId = 'g' as GroupId;
const memberId = 'm' as MemberId;
const orders = topicIdOf('orders');

const records: readonly GroupRecord[] = [
  { type: 'consumerGroup', groupId, value: { epoch: 7, topicsHash: 2 ** 53 - 1 } },
  {
    type: 'consumerMember',
    groupId,
    memberId,
    value: {
      instanceId: 'i' as InstanceId,
      rack: 'r',
      clientId: 'c',
      clientHost: 'h',
      topics: ['a', 'b'],
      pattern: 'x.*',
      rebalanceTimeoutMs: 300,
      assignor: 'range',
      classic: { sessionTimeoutMs: 10, protocols: [{ name: 'range', metadata: Uint8Array.of(1, 2) }] },
    },
  },
  {
    type: 'consumerMember',
    groupId,
    memberId,
    value: {
      instanceId: undefined,
      rack: undefined,
      clientId: '',
      clientHost: '',
      topics: [],
      pattern: undefined,
      rebalanceTimeoutMs: 0,
      assignor: undefined,
      classic: undefined,
    },
  },
  { type: 'targetEpoch', groupId, value: { epoch: 7, timestampMs: 1_700_000_000_000 } },
  { type: 'targetAssignment', groupId, memberId, value: new Set([partitionKey(orders, 1)]) },
  {
    type: 'currentAssignment',
    groupId,
    memberId,
    value: {
      epoch: 7,
      previousEpoch: 6,
      state: 'unrevoked',
      assigned: new Map([[partitionKey(orders, 0), 5]]),
      revoking: new Map([[partitionKey(orders, 1), 6]]),
    },
  },
  { type: 'topicPattern', groupId, pattern: 'x.*', value: { topics: ['xy'], timestampMs: 5 } },
];

const isShare = true;
const [topicId, topic] = [orders, 'orders'];
const shareRecords: readonly GroupRecord[] = [
  { type: 'consumerGroup', isShare, groupId, value: { epoch: 7, topicsHash: 2 ** 53 - 1 } },
  {
    type: 'consumerMember',
    isShare,
    groupId,
    memberId,
    value: {
      instanceId: undefined,
      rack: 'r',
      clientId: 'c',
      clientHost: 'h',
      topics: ['a', 'b'],
      pattern: undefined,
      rebalanceTimeoutMs: 0,
      assignor: undefined,
      classic: undefined,
    },
  },
  { type: 'targetEpoch', isShare, groupId, value: { epoch: 7, timestampMs: 1_700_000_000_000 } },
  { type: 'targetAssignment', isShare, groupId, memberId, value: new Set([partitionKey(orders, 1)]) },
  {
    type: 'currentAssignment',
    isShare,
    groupId,
    memberId,
    value: {
      epoch: 7,
      previousEpoch: 6,
      state: 'stable',
      revoking: new Map(),
      assigned: new Map([[partitionKey(orders, 0), 7]]),
    },
  },
  {
    type: 'sharedPartitions',
    isShare,
    groupId,
    value: {
      initializing: [{ topicId, topic, partitions: [2], heardAtMs: 5 }],
      initialized: [{ topicId, topic, partitions: [0, 1] }],
      deleting: [{ topicId, topic }],
    },
  },
];

describe('records of groups with the consumer protocol', () => {
  it('are read as they were written, and so are tombstones', () => {
    for (const record of [...records, ...shareRecords]) {
      const { key, value } = encodeGroupRecord(record);
      expect(decodeGroupRecord(key, value)).to.deep.equal({ ok: true, record });
      const tombstone = { ...record, value: undefined } as GroupRecord;
      const encoded = encodeGroupRecord(tombstone);
      expect(encoded).to.deep.equal({ key, value: null });
      expect(decodeGroupRecord(key, null)).to.deep.equal({ ok: true, record: tombstone });
    }
  });

  it('have the format of Kafka 4.3', () => {
    const { key, value } = encodeGroupRecord(records[5]!);
    expect(toHex(key)).to.equal('0008000167' + '00016d');
    const id = toHex(value!).slice(24, 56);
    const topic = (partition: string, epoch: string) => `02${id}02${partition}010005` + `02${epoch}`;
    expect(toHex(value!)).to.equal(
      `0000000000070000000601${topic('00000000', '00000005')}${topic('00000001', '00000006')}00`,
    );
  });

  it('of share groups have the format of Kafka 4.3', () => {
    const bytes = (at: number): string => {
      const { key, value } = encodeGroupRecord(shareRecords[at]!);
      const id = Buffer.from(orders, 'base64url').toString('hex');
      return `${toHex(key)} ${toHex(value!)}`.replaceAll(id, '-');
    };
    expect(bytes(0)).to.equal('000b000167 000000000007001fffffffffffff00');
    expect(bytes(1)).to.equal('000a00016700016d 0000027202630268030261026200');
    expect(bytes(2)).to.equal('000c000167 00000000000701000800000' + '18bcfe56800');
    expect(bytes(3)).to.equal('000d00016700016d 000002-02000000010000');
    expect(bytes(4)).to.equal('000e00016700016d 0000000000070000000600' + '02-02000000000000');
    const name = '07' + toHex(Buffer.from('orders'));
    const initializing = `02-${name}020000000201904e080000000000000005`;
    const initialized = `02-${name}03000000000000000100`;
    expect(bytes(5)).to.equal(`000f000167 0000${initializing}${initialized}02-${name}0000`);
  });

  it('of older versions have no epoch per partition', () => {
    const { key, value } = encodeGroupRecord(records[5]!);
    const old = toHex(value!).replaceAll(/01000502\w{8}/g, '00');
    const decoded = decodeGroupRecord(key, fromHex(old));
    const assigned = new Map([[partitionKey(orders, 0), 7]]);
    expect(decoded.ok && 'value' in decoded.record && decoded.record.value).to.deep.include({ assigned });
  });

  it('of a newer version are rejected', () => {
    const { key } = encodeGroupRecord(records[0]!);
    expect(decodeGroupRecord(key, Uint8Array.of(0, 1))).to.deep.include({ error: 'UNSUPPORTED_VERSION' });
    expect(decodeGroupRecord(key, Uint8Array.of(0, 0, 1))).to.deep.include({ error: 'CORRUPT_MESSAGE' });
  });
});
