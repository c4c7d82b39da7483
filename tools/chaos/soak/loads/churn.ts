// Things that come and go, each with a name that is never used again: users, ACLs, quotas, connections,
// topics, queues, groups, producers and transactional IDs. What has no retention time is deleted, and the
// rest is left to expire.
import { setTimeout as pause } from 'node:timers/promises';
import { connect, Consumer, Producer, UnrecoverableError } from '@tidemark/client';
import { applicationAcls, TIERED, USER, type SoakCluster } from '../soak-cluster.ts';
import type { Workload } from '../workload.ts';
import { TABLE } from './compaction.ts';
import { QUEUE_OPTIONS } from './jobs.ts';

const PREFIX = 'soak-temporary-';
const TIMEOUT_MS = 30_000;

type Client = SoakCluster['client'];

export function startChurn(load: Workload): void {
  const { soak } = load.options;
  const ledger = load.ledger('churn');
  load.every(20_000, () =>
    ledger.write(async (number) => {
      const name = `${PREFIX}${number}`;
      const config = { ...soak.client.config, 'sasl.username': name, 'client.id': name };
      const client = { ...soak.client, config };
      await deleteLeftovers(soak);
      await createUser(soak, name);
      await useTopic(soak, client, name, number);
      await useQueue(client, `${name}-queue`);
      ledger.see(number);
    }),
  );
}

async function createUser({ admin: { security } }: SoakCluster, user: string): Promise<void> {
  await security.upsertCredential({ user, password: USER.password });
  await security.createAcls(applicationAcls(user));
  await security.alterQuotas({ clientId: user }, { producer_byte_rate: 1e6, consumer_byte_rate: 1e6 });
  // A broker rejects the user until it has applied these changes.
  await pause(1_000);
}

async function useTopic({ admin }: SoakCluster, client: Client, name: string, number: number): Promise<void> {
  await admin.topics.create({ name, partitions: 2, configs: number % 2 === 0 ? TIERED : {} });
  const producer = new Producer({ ...client, config: { ...client.config, 'transactional.id': name } });
  const consumer = new Consumer({
    ...client,
    groupId: name,
    config: { ...client.config, 'auto.offset.reset': 'earliest' },
  });
  try {
    await producer.transaction((transaction) => transaction.send({ topic: name, value: name }));
    consumer.subscribe([name, TABLE]);
    await consumer.poll({ timeoutMs: TIMEOUT_MS });
    // The offset in a topic that stays keeps the group until it expires.
    await consumer.commit([{ topic: TABLE, partition: 0, offset: 0 }]);
  } finally {
    await Promise.all([producer.close({ timeoutMs: 0 }), consumer.close()]);
  }
}

/** Leaves the queue with a completed job, a dead one, a delayed one, a waiting parent and a schedule. */
async function useQueue({ brokers, config }: Client, name: string): Promise<void> {
  const tidemark = connect(brokers, { config, sendTimeout: TIMEOUT_MS, onError: () => undefined });
  try {
    const queue = tidemark.queue<string>(name, QUEUE_OPTIONS);
    queue.process(({ data }) => {
      if (data === 'dead') throw new UnrecoverableError(data);
      return data;
    });
    await Promise.all([
      tidemark.addFlow({ queue, data: 'parent', children: [{ queue, data: 'dead' }] }),
      queue.add('delayed', { id: 'delayed', delay: '1d' }),
      queue.cron('yearly', '0 0 1 1 *', 'cron'),
      queue.request('request', { timeout: TIMEOUT_MS }),
    ]);
  } finally {
    await tidemark.close();
  }
}

/** Deletes what earlier rounds have created, also if a fault has interrupted them. */
async function deleteLeftovers({ admin: { queues, topics, security } }: SoakCluster): Promise<void> {
  const isTemporary = (name: string | undefined): boolean => name?.includes(PREFIX) === true;
  for (const { name } of await queues.list()) if (isTemporary(name)) await queues.delete(name);
  for (const name of await topics.listNames()) if (isTemporary(name)) await topics.delete(name);
  for (const principal of new Set((await security.describeAcls()).map((acl) => acl.principal)))
    if (isTemporary(principal)) await security.deleteAcls({ principal });
  for (const { user, mechanism } of await security.describeCredentials())
    if (isTemporary(user)) await security.deleteCredential(user, mechanism);
  for (const { clientId } of await security.describeQuotas())
    await security.alterQuotas(
      { clientId },
      { producer_byte_rate: undefined, consumer_byte_rate: undefined },
    );
}
