// Differences that the comparison must report, and harmless ones that it must not. No mirror may run.
import type { Message } from 'kafkajs';
import type { Cluster } from './clusters.ts';

const timestamp = String(Date.now());
const [a, b, c] = ['a', 'b', 'c'].map((key) => ({ key, value: '', timestamp })) as [
  Message,
  Message,
  Message,
];

/** What Tidemark has instead of the records a, b and c. The newest record is always right. */
const WRONG_COPIES: Record<string, Message[]> = {
  lost: [a, c],
  'lost-first': [b, c],
  repeated: [a, a, b, c],
  order: [b, a, c],
  key: [{ ...a, key: 'x' }, b, c],
  value: [{ ...a, value: 'x' }, b, c],
  tombstone: [{ ...a, value: null }, b, c],
  header: [{ ...a, headers: { trace: '' } }, b, c],
  timestamp: [{ ...a, timestamp: String(Date.now() - 1_000) }, b, c],
};

/** Returns the beginning of each line that the comparison must print. */
export async function plantDifferences(kafka: Cluster, tidemark: Cluster): Promise<readonly string[]> {
  const expected: string[] = [];
  const retention = { 'retention.ms': '-1' };
  const plant = async (topic: string, original: Message[], copy: Message[], policy = 'delete') => {
    for (const [cluster, records] of [
      [kafka, original],
      [tidemark, copy],
    ] as const) {
      await cluster.createTopic(topic, { ...retention, 'cleanup.policy': policy });
      await cluster.write(topic, ...records);
    }
  };

  for (const [topic, copy] of Object.entries(WRONG_COPIES)) {
    await plant(topic, [a, b, c], copy);
    expected.push(`partition ${topic}-0: 3 records`);
  }

  await plant('compacted', [{ ...a, value: 'old' }, b, a, { ...b, value: null }], [a], 'compact');
  await plant('stale', [{ ...a, value: 'old' }, a], [a, { ...a, value: 'old' }], 'compact');
  await plant('trimmed', [a, b, c], [a, b, c]);
  await plant('trimmed-wrong', [a, b, c], [b, a, c]);
  for (const topic of ['trimmed', 'trimmed-wrong'])
    await kafka.admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '1' }] });
  expected.push('partition stale-0: 1 keys', 'partition trimmed-wrong-0: 2 records');

  await plant('orders-aborted', [a], [a, b]);
  await kafka.transact('orders-aborted', '', 'abort');
  await plant('orders-open', [a], [a]);
  await kafka.transact('orders-open', '', 'leave open');
  expected.push('partition orders-aborted-0: 1 records', 'partition orders-open-0: a transaction is open');

  await plant('read', [a, b, c], [a, b, c]);
  const offsets = { skips: [1, 2], repeats: [3, 2], beyond: [3, 4], absent: [3], lagging: [2, 1] };
  for (const [group, [original, copy]] of Object.entries(offsets)) {
    await kafka.commit(group, 'read', original);
    if (copy !== undefined) await tidemark.commit(group, 'read', copy);
    if (group !== 'lagging') expected.push(`group ${group}:`);
  }

  await plant('read-compacted', [a, b, b, c], [a, b, c], 'compact');
  for (const [group, copy] of Object.entries({ 'gets-all-keys': 1, 'skips-a-key': 2 })) {
    await kafka.commit(group, 'read-compacted', 1);
    await tidemark.commit(group, 'read-compacted', copy);
  }
  expected.push('group skips-a-key: 2 unread keys');

  await kafka.createTopic('__left-out');
  await kafka.createTopic('wide', retention, 2);
  await tidemark.createTopic('wide', retention);
  await kafka.createTopic('settings', { 'min.insync.replicas': '3' });
  await tidemark.createTopic('settings');
  expected.push('topic __left-out: missing', 'topic wide: 2 partitions');
  expected.push('topic settings: min.insync.replicas is 3', 'topic settings: retention.ms is 3600000000');

  await kafka.createUser('late');
  await kafka.allow('late', 'TOPIC', 'read');
  await kafka.setQuota('shop', 5e6);
  return [
    ...expected,
    'user late with SCRAM-SHA-256',
    'ACL ALLOW User:late',
    'quota producer_byte_rate=5000000',
  ];
}
