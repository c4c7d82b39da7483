// Fills a namespace with every kind of state, and reads that state as the operator. All content, and some
// names, contain `SECRET`.
import type { ClientOptions } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { groupService, logService, scheduleService, transactionService } from '@tidemark/grpc';
import { expect } from 'chai';
import { batchOf, packed } from '../../../packages/server/broker/test/harness.ts';
import { eventually } from '../../eventually.ts';
import { streamed } from '../../streamed-calls.ts';
import type { NamespaceBroker } from './namespace-broker.ts';

export const SECRET = 'classified';

/**
 * Creates the topic `orders`, the consumer group `billing`, the share group `orders` and the transactional ID
 * `tx`, all in use.
 */
export async function populate(
  broker: NamespaceBroker,
  options: ClientOptions & { namespace: string },
  content = SECRET,
) {
  const caller = broker.secured.admin;
  const admin = broker.own(new Admin(options));
  const call: typeof caller.call = (method, request) =>
    eventually(method.path, async () => {
      const response = await caller.call(method, request);
      if (JSON.stringify(response).includes('"error":{')) throw new Error(JSON.stringify(response));
      return response;
    });
  const full = (name: string): string => `${options.namespace}.${name}`;
  const [topic, groupId, transactionalId] = [full('orders'), full('billing'), full('tx')];
  const partition = { topic, partition: 0 };
  const value = Buffer.from(content);

  await admin.topics.createMany([
    { name: 'orders', partitions: 1 },
    { name: content, partitions: 1 },
  ]);
  const changes = {
    'share.auto.offset.reset': 'earliest',
    'errors.deadletterqueue.topic.name': content,
    'share.record.lock.duration.ms': '600000',
  };
  const [altered] = await admin.configs.alterMany([{ resource: { type: 'group', name: 'orders' }, changes }]);
  expect(altered!.error).to.equal(undefined);
  const job = { value, headers: [{ key: 'tidemark.job.id', value: Buffer.from('x') }] };
  for (const record of [job, { value, delayMs: 3_600_000 }, { value }]) {
    await call(streamed.Produce, { partitions: [{ ...partition, batches: packed(record) }] });
  }
  await call(scheduleService.PutRecurringRecords, {
    records: [{ ...partition, name: 'x', cron: '0 0 29 2 *', content: { value } }],
  });

  await call(groupService.FindCoordinator, { groupIds: [groupId] });
  for (const id of [groupId, full(content)]) {
    await call(groupService.CommitOffsets, {
      groupId: id,
      generationId: -1,
      offsets: [{ ...partition, offset: 2, metadata: content }],
    });
  }
  await admin.groups.bind('billing', 'orders', ['x', content, { type: 'fanout' }]);
  const member = { memberId: 'x', clientId: content, subscribedTopics: { names: [topic] } };
  await call(groupService.ConsumerGroupHeartbeat, {
    ...member,
    groupId,
    rebalanceTimeoutMs: 60_000,
    ownedPartitions: {},
  });
  await call(streamed.ShareGroupHeartbeat, { ...member, groupId: topic });
  await call(streamed.ShareFetch, {
    groupId: topic,
    memberId: 'x',
    partitions: [partition],
    maxRecords: 1,
    maxWaitMs: 60_000,
  });

  await call(transactionService.FindTransactionCoordinators, { transactionalIds: [transactionalId] });
  const begin = async (id: string) => {
    const { producerId, producerEpoch } = await call(logService.InitProducerId, {
      transactionalId: id,
      transactionTimeoutMs: 600_000,
    });
    return { transactionalId: id, producerId, producerEpoch };
  };
  await call(transactionService.PrepareTxn, await begin(full(content)));
  const producer = await begin(transactionalId);
  const batches = batchOf([content], { ...producer, baseSequence: 0, isTransactional: true });
  await call(streamed.Produce, { transactionalId, partitions: [{ ...partition, batches }] });

  const operator = broker.own(new Admin({ brokers: broker.brokers, namespace: options.namespace }));
  const state = async (): Promise<string> => {
    const parts = await Promise.all([
      operator.namespaces.describe(options.namespace),
      operator.topics.list(),
      operator.groups.list(),
      operator.groups.listBindings(),
      operator.configs.listGroups(),
      operator.configs.describeMany([
        { type: 'topic', name: 'orders' },
        { type: 'group', name: 'orders' },
      ]),
      operator.security.describeCredentials(),
      operator.security.describeAcls(),
      operator.security.describeQuotas(),
      call(streamed.Fetch, { partitions: [partition] }),
      call(logService.ListJobs, { ...partition, groupId: topic, maxCount: 10 }),
      call(groupService.DescribeGroups, { groupIds: [groupId, topic] }),
      call(groupService.FetchOffsets, { groupId, allPartitions: true }),
      call(scheduleService.ListScheduledRecords, { partitions: [partition] }),
      call(scheduleService.ListRecurringRecords, { partitions: [partition] }),
      call(transactionService.DescribeTransactions, { transactionalIds: [transactionalId, full(content)] }),
    ]);
    return JSON.stringify(parts, (key, field: unknown) =>
      /remainingMs|documentation/i.test(key) ? undefined : field,
    );
  };
  return { topicId: (await admin.topics.describe('orders')).topicId, producerId: producer.producerId, state };
}
