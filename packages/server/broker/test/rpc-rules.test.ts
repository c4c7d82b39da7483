// Tests the authorization of every RPC: clients without the permission are rejected, and clients with it are
// served. A new RPC without an entry in this table fails here.

import { once } from 'node:events';
import { status, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  adminService,
  authService,
  clusterService,
  groupService,
  healthService,
  logService,
  queueService,
  quorumService,
  recordService,
  reflectionService,
  scheduleService,
  securityService,
  transactionService,
} from '@tidemark/grpc';
import type { ShareGroupHeartbeatStreamResponseOutput, ShareStreamResponseOutput } from '@tidemark/messages';
import { until } from '../../../../test/eventually.ts';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf } from './harness.ts';
import {
  GROUP,
  TOPIC,
  TRANSACTIONAL_ID,
  cases,
  group,
  onCluster,
  partition,
  topic,
  transactionalId,
  type Case,
} from './rpc-cases.ts';
import { SecuredBroker, type TestCaller } from './security-harness.ts';

const definitions = {
  adminService,
  authService,
  clusterService,
  groupService,
  healthService,
  logService,
  queueService,
  quorumService,
  recordService,
  reflectionService,
  scheduleService,
  securityService,
  transactionService,
};

/** RPCs that are tested below or fully covered by their rule. */
const elsewhere: Readonly<Record<string, string>> = {
  'AdminService/EnsureQueue': 'several permissions, in queue-permissions.test.ts',
  'LogService/JobEventStream': 'a stream, in queue-permissions.test.ts',
  'ClusterService/WatchMetadata': 'a stream, below',
  'LogService/AddParents': 'three questions: queue-permissions.test.ts',
  'GroupService/CommitOffsets': 'two questions, below',
  'GroupService/SeekGroup': 'two questions, below',
  'GroupService/AlterBindings': 'two questions, below',
  'GroupService/DescribeBindings': 'two questions, below',
  'GroupService/ListTopicGroups': 'two questions, below',
  'GroupService/FetchOffsets': 'two questions, below',
  'GroupService/DeleteOffsets': 'two questions, below',
  'GroupService/RefreshOffsets': 'two questions, below',
  'GroupService/AlterShareGroupOffsets': 'two questions, below',
  'GroupService/DeleteShareGroupOffsets': 'two questions, below',
  'TransactionService/TxnOffsetCommit': 'three questions, below',
  'TransactionService/NotifyConsumer': 'two questions: commit-transaction-permissions.test.ts',
  'RecordService/CommitTransaction': 'four questions: commit-transaction-permissions.test.ts',
  'TransactionService/PollPreparedTransactions': 'returns each transaction once, below',
  ...Object.fromEntries(
    Object.keys(queueService).map((name) => [
      `QueueService/${name}`,
      'requests to other services: queue-service.test.ts',
    ]),
  ),
  'LogService/ForwardFetch': 'by the handler: produce-records.test.ts',
  'LogService/ForwardProduce': 'by the handler: produce-records.test.ts',
  'RecordService/ProduceRecords': 'by the handler: produce-records.test.ts',
  'RecordService/ProduceRecordStream': 'by the handler: produce-records.test.ts',
  'RecordService/ReadRecords': 'by the handler: record-service.test.ts',
  'RecordService/ConsumeRecords': 'requests to other services: record-service.test.ts',
  'ClusterService/DescribeCluster': 'known: authentication.test.ts',
  'AuthService/StartAuthentication': 'open: authentication.test.ts',
  'AuthService/FinishAuthentication': 'open: authentication.test.ts',
  'Health/Check': 'open: authentication.test.ts',
  'Health/Watch': 'open, below',
  'ServerReflection/ServerReflectionInfo': 'known, below',
};

const shortName = (path: string): string => path.replace(/^\/.*\.(\w+\/\w+)$/, '$1');
const paths = Object.values(definitions).flatMap((service) =>
  Object.values(service as unknown as Record<string, { path: string }>).map(({ path }) => path),
);

interface Response {
  readonly error?: { readonly name: string } | null;
  readonly [list: string]: unknown;
}

/** Returns `served`, the name of the first error, `empty`, or the status. */
async function outcome(caller: TestCaller, { method, request }: Case): Promise<string> {
  try {
    const response = (await caller.call(method, request as never)) as Response;
    const lists = Object.values(response).filter((value) => Array.isArray(value)) as Response[][];
    const errors = [response, ...lists.flat()].flatMap((each) => each.error?.name ?? []);
    if (errors.length > 0) return errors[0]!;
    return lists.length > 0 && lists.every((list) => list.length === 0) ? 'empty' : 'served';
  } catch (error) {
    return `status ${status[(error as ServiceError).code]}`;
  }
}

/** Polls until the condition holds, for at most 10 s. */
describe('RPC authorization', () => {
  it('is tested for every RPC', () => {
    const reported = [
      ...new Set(Object.values(cases).map(({ method }) => shortName(method.path))),
      ...Object.keys(elsewhere),
    ];
    expect([...new Set(paths.map(shortName))].sort()).to.deep.equal(reported.sort());
  });

  describe('on a running broker', () => {
    let secured: SecuredBroker;
    let ann: TestCaller;

    before(async () => {
      secured = await SecuredBroker.start();
      await secured.broker.createTopic('orders');
      await secured.broker.createTopic('secrets');
      const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: 'payers' } as const;
      const changes = [{ name: 'share.auto.offset.reset', value: 'earliest' }];
      await secured.admin.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
      // Creates a group with a committed offset in each topic.
      await until(async () => {
        const { coordinators } = await secured.admin.call(groupService.FindCoordinator, {
          groupIds: ['payers'],
        });
        if (coordinators[0]!.error !== null) return false;
        const offsets = ['orders', 'secrets'].map((name) => ({ topic: name, partition: 0, offset: 7 }));
        const requested = { groupId: 'payers', generationId: -1, offsets };
        const { error } = await secured.admin.call(groupService.CommitOffsets, requested);
        return error === null;
      });
      await until(async () => {
        const found = { transactionalIds: ['copy'] };
        await secured.admin.call(transactionService.FindTransactionCoordinators, found);
        const requested = { transactionalId: 'copy', transactionTimeoutMs: 60_000 };
        const { error } = await secured.admin.call(logService.InitProducerId, requested);
        return error === null;
      });
      ann = await secured.as('ann');
    });
    after(() => secured.stop());
    afterEach(async () => {
      await secured.admin.call(securityService.DeleteAcls, { filters: [{}] });
    });

    /** Earlier cases delete the topic with its schedules. */
    async function addSchedule(): Promise<void> {
      await secured.broker.createTopic('orders');
      const records = [{ topic: 'orders', name: 'audit', cron: '@yearly' }];
      await secured.admin.call(scheduleService.PutRecurringRecords, { records });
      await until(async () => (await secured.admin.call(scheduleService.ListSchedules, {})).error === null);
    }

    for (const [name, each] of Object.entries(cases)) {
      it(`${name}: rejected without permission, served with ${each.needs.operation} on the ${each.needs.resourceType}`, async () => {
        if (name === 'ScheduleService/ListSchedules') await addSchedule();
        expect(await outcome(ann, each)).to.equal(each.refused);
        await secured.allow(each.needs);
        const served = await outcome(ann, each);
        // The request may still fail for other reasons, such as being empty, but not for missing permissions.
        expect(served).to.not.match(/AUTHORIZATION|PERMISSION_DENIED|UNAUTHENTICATED/);
        if (each.refused === 'empty') expect(served).to.not.equal('empty');
        await secured.allow({ ...each.needs, permission: 'deny' });
        expect(await outcome(ann, each), 'a deny ACL takes precedence').to.equal(each.refused);
      });
    }

    it('checks each topic of a request separately, and keeps the request order', async () => {
      await secured.broker.createTopic('orders');
      await secured.allow(topic('describe', 'secrets'));
      const { results } = await ann.call(logService.ListOffsets, {
        partitions: ['orders', 'secrets', 'orders', 'nowhere'].map((name) => ({
          topic: name,
          partition: 0,
          timestampMs: -1,
        })),
      });
      expect(results.map(({ topic: name, error }) => `${name} ${error?.name ?? 'ok'}`)).to.deep.equal([
        `orders ${TOPIC}`,
        'secrets ok',
        `orders ${TOPIC}`,
        `nowhere ${TOPIC}`,
      ]);
    });

    it('applies to topics that are addressed by ID, without revealing their names', async () => {
      const { topics } = await secured.admin.call(clusterService.GetMetadata, {
        topics: [{ name: 'secrets' }],
      });
      const { topicId } = topics[0]!;
      const { results } = await ann.call(streamed.Fetch, {
        partitions: [{ topicId, partition: 0, fetchOffset: 0 }],
      });
      expect(results[0]!.error?.name).to.equal(TOPIC);
      const offsetsOf = async () =>
        (await ann.call(logService.ListOffsets, { partitions: [{ topicId, partition: 0, timestampMs: -1 }] }))
          .results[0]!;
      expect((await offsetsOf()).error?.name).to.equal(TOPIC);
      // The errors must not reveal the name.
      const rejected = `topic with ID ${topicId}`;
      expect(results[0]!.error?.message).to.equal(`User:ann may not read ${rejected}`);
      expect((await offsetsOf()).error?.message).to.equal(`User:ann may not describe ${rejected}`);
      await secured.allow(topic('describe', 'secrets'));
      const { results: named } = await ann.call(streamed.Fetch, {
        partitions: [{ topicId, partition: 0, fetchOffset: 0 }],
      });
      expect(named[0]!.error?.message).to.equal('User:ann may not read topic secrets');
    });

    it('names the principal, the operation and the resource in errors', async () => {
      const name = 'orders';
      const { results } = await ann.call(adminService.DeleteTopics, { topics: [{ name }] });
      expect(results[0]!.error?.message).to.equal('User:ann may not delete topic orders');
      const { groups } = await ann.call(groupService.DescribeGroups, { groupIds: ['payers'] });
      expect(groups[0]!.error?.message).to.equal('User:ann may not describe group payers');
      const { error } = await ann.call(logService.InitProducerId, {});
      expect(error?.message).to.equal('User:ann may not write to any topic');
      const denied = await ann.call(securityService.DescribeAcls, {}).catch((thrown: unknown) => thrown);
      expect(String(denied)).to.contain('User:ann may not describe the cluster');
    });

    it('requires permission for both topics if name and ID refer to different ones', async () => {
      await secured.broker.createTopic('orders');
      await secured.allow(topic('all'));
      const { topics } = await secured.admin.call(clusterService.GetMetadata, {
        topics: [{ name: 'secrets' }],
      });
      const both = { topicId: topics[0]!.topicId, partition: 0 };
      const offsets = await ann.call(logService.ListOffsets, {
        partitions: [{ ...both, topic: 'orders', timestampMs: -1 }],
      });
      expect(offsets.results[0]!.error?.name).to.equal(TOPIC);
      const { results } = await ann.call(adminService.DeleteTopics, {
        topics: [{ name: 'orders', topicId: topics[0]!.topicId }],
      });
      // The response must not reveal the name of the other topic.
      expect(results[0]!.error?.name).to.equal(TOPIC);
      expect(results[0]!.error?.message).to.not.contain('secrets');
    });

    it('requires permission for the group and for each topic of its offsets', async () => {
      const offsets = ['orders', 'secrets'].map((name) => ({ topic: name, partition: 0, offset: 8 }));
      const partitions = offsets.map(({ topic: name, partition: index }) => ({
        topic: name,
        partition: index,
      }));
      const commit = () =>
        ann.call(groupService.CommitOffsets, { groupId: 'payers', generationId: -1, offsets });
      const fetched = () => ann.call(groupService.FetchOffsets, { groupId: 'payers', partitions });
      const all = () => ann.call(groupService.FetchOffsets, { groupId: 'payers', allPartitions: true });
      const remove = () => ann.call(groupService.DeleteOffsets, { groupId: 'payers', partitions });
      const refresh = () => ann.call(groupService.RefreshOffsets, { groupId: 'payers', partitions });
      const notify = (results: readonly { topic: string; error: { name: string } | null }[]): string[] =>
        results.map(({ topic: name, error }) => `${name} ${error?.name ?? 'ok'}`);

      // Topic permissions alone do not give access to the group.
      await secured.allow(topic('all'), topic('all', 'secrets'));
      for (const sendRequest of [commit, fetched, all, remove, refresh]) {
        expect((await sendRequest()).error?.name).to.equal(GROUP);
      }
      await secured.admin.call(securityService.DeleteAcls, { filters: [{}] });

      await secured.allow(group('read'), group('delete'), topic('read'));
      expect(notify((await commit()).results)).to.deep.equal(['orders ok', `secrets ${TOPIC}`]);
      expect(notify((await refresh()).results)).to.deep.equal(['orders ok', `secrets ${TOPIC}`]);
      expect((await fetched()).error?.name).to.equal(TOPIC);
      expect((await all()).offsets.map(({ topic: name, offset }) => `${name} ${offset}`)).to.deep.equal([
        'orders 8',
      ]);
      const removed = notify((await remove()).results);
      expect(removed).to.deep.equal(['orders ok', `secrets ${TOPIC}`]);
      await secured.allow(topic('read', 'secrets'));
      expect((await fetched()).offsets.map(({ topic: name, offset }) => `${name} ${offset}`)).to.deep.equal([
        'orders -1',
        'secrets 7',
      ]);
    });

    it('requires permission for the group and the topics to move a group', async () => {
      const partitions = ['orders', 'secrets'].map((name) => ({ topic: name, partition: 0, offset: 0 }));
      const request = { groupId: 'moved', partitions };
      const commit = { groupId: 'moved', generationId: -1, offsets: partitions };
      await secured.admin.call(groupService.CommitOffsets, commit);
      await secured.allow(topic('read'));
      expect((await ann.call(groupService.SeekGroup, request)).error?.name).to.equal(GROUP);
      await secured.allow(group('read', 'moved'));
      const { results } = await ann.call(groupService.SeekGroup, request);
      expect(results.map(({ error }) => error?.name)).to.deep.equal([undefined, TOPIC]);
      expect((await ann.call(logService.ShareSeek, request)).results[1]!.error?.name).to.equal(TOPIC);
    });

    it('requires permission for the group and the topic to see that one reads the other', async () => {
      const topics = ['orders', 'secrets'];
      const offsets = topics.map((name) => ({ topic: name, partition: 0, offset: 0 }));
      await secured.admin.call(groupService.CommitOffsets, { groupId: 'reader', generationId: -1, offsets });
      const visible = async () =>
        (await ann.call(groupService.ListTopicGroups, { topics })).groups.map((each) => each.topic);
      await secured.allow(topic('describe', 'orders'));
      expect(await visible()).to.deep.equal([]);
      await secured.allow(group('describe', 'reader'));
      expect(await visible()).to.deep.equal(['orders']);
    });

    it('requires permission for the group and the topic to change and see bindings', async () => {
      const change = { groupId: 'bound', bindings: [{ type: 'fanout' }], requestId: 'r' };
      const bind = async (caller: typeof ann, name: string) =>
        (await caller.call(groupService.AlterBindings, { ...change, topic: name })).error?.name;
      const visible = async () =>
        (await ann.call(groupService.DescribeBindings, {})).groups.map((each) => each.topic);
      await secured.allow(topic('read', 'orders'));
      for (const name of ['orders', 'secrets']) expect(await bind(secured.admin, name)).to.equal(undefined);
      expect([await bind(ann, 'orders'), await visible()]).to.deep.equal([GROUP, []]);
      await secured.allow(group('read', 'bound'));
      expect([await bind(ann, 'orders'), await bind(ann, 'secrets')]).to.deep.equal([undefined, TOPIC]);
      expect(await visible()).to.deep.equal(['orders']);
    });

    it('requires permission for the group and the topics to change the offsets of a share group', async () => {
      const starts = ['orders', 'secrets'].map((name) => ({ topic: name, partition: 0, startOffset: 0 }));
      const share = { groupId: 'payers-shared' };
      const alter = () => ann.call(groupService.AlterShareGroupOffsets, { ...share, partitions: starts });
      const remove = () =>
        ann.call(groupService.DeleteShareGroupOffsets, {
          ...share,
          topics: starts.map(({ topic }) => ({ topic })),
        });
      await secured.allow(topic('all'), topic('all', 'secrets'));
      for (const sendRequest of [alter, remove]) expect((await sendRequest()).error?.name).to.equal(GROUP);
      await secured.admin.call(securityService.DeleteAcls, { filters: [{}] });
      await secured.allow(group('read', share.groupId), group('delete', share.groupId), topic('read'));
      for (const sendRequest of [alter, remove]) {
        const { error, results } = await sendRequest();
        expect([error, ...results.map((each) => each.error?.name)]).to.deep.equal([null, undefined, TOPIC]);
      }
    });

    it('requires permission for the transactional ID, the group and the topics of a transaction', async () => {
      const ids = { transactionalId: 'copy', producerId: 9_999, producerEpoch: 0 };
      const offset = { ...partition, offset: 1 };
      const requested = [
        () => ann.call(logService.InitProducerId, { transactionalId: 'copy', transactionTimeoutMs: 60_000 }),
        () => ann.call(transactionService.TxnOffsetCommit, { ...ids, groupId: 'payers', offsets: [offset] }),
      ];
      const notify = async (): Promise<readonly (string | undefined)[]> => {
        const names: (string | undefined)[] = [];
        for (const send of requested) {
          const response: {
            error: { name: string } | null;
            results?: readonly { error: { name: string } | null }[];
          } = await send();
          names.push((response.error ?? response.results?.[0]?.error)?.name);
        }
        return names;
      };
      await secured.allow(topic('all'), group('all'));
      expect(await notify()).to.deep.equal(requested.map(() => TRANSACTIONAL_ID));
      await secured.admin.call(securityService.DeleteAcls, { filters: [{}] });
      await secured.allow(transactionalId('write'));
      expect(await notify()).to.deep.equal([undefined, GROUP]);
      await secured.allow(group('read'));
      expect(await notify()).to.deep.equal([undefined, TOPIC]);
    });

    it('asks only clients that may write to a transactional ID about its prepared transaction', async () => {
      const copy = { transactionalId: 'copy' };
      const started = { ...copy, transactionTimeoutMs: 1 };
      const producer = await secured.admin.call(logService.InitProducerId, started);
      const { producerId, producerEpoch } = producer;
      const prepared = { ...copy, producerId, producerEpoch };
      expect((await secured.admin.call(transactionService.PrepareTxn, prepared)).error).to.equal(null);
      const kept = await secured.admin.call(logService.InitProducerId, { ...started, keepPreparedTxn: true });
      expect(kept.error?.name).to.equal('INVALID_TXN_STATE');
      // The producer has 1 ms to end the transaction.
      const preparedMs = Date.now();
      await until(() => Date.now() > preparedMs + 1);
      const sendRequest = async (caller: TestCaller): Promise<readonly object[]> =>
        (await caller.call(transactionService.PollPreparedTransactions, { transactionalIdPrefix: 'co' }))
          .transactions;
      await secured.allow(transactionalId('describe'));
      expect(await sendRequest(ann)).to.deep.equal([]);
      await secured.allow(transactionalId('write'));
      const [question] = await sendRequest(ann);
      expect(question).to.include(prepared);
      expect(await sendRequest(secured.admin), 'not due again').to.deep.equal([]);
      const ended = { ...prepared, commit: true, transactionVersion: 2 };
      expect((await ann.call(transactionService.EndTxn, ended)).error).to.equal(null);
    });

    it('requires a topic for the dead letters of a group that keeps them, and permission to write to it', async () => {
      const notify = async (value: string): Promise<string | undefined> => {
        const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: 'payers' } as const;
        const changes = [{ name: 'errors.deadletterqueue.topic.name', value }];
        const { results } = await ann.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
        return results[0]?.error?.name;
      };
      await secured.allow(group('alter-configs'));
      expect(await notify('orders')).to.equal(TOPIC);
      await secured.allow(topic('write'));
      expect(await notify('orders')).to.equal(undefined);
      expect(await notify('')).to.equal(undefined);
      await secured.allow(topic('write', 'missing'));
      expect(await notify('missing')).to.equal('INVALID_CONFIG');
      const clean = async (value: string): Promise<void> => {
        const resource = { type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: 'orders' } as const;
        const changes = [{ name: 'cleanup.policy', value }];
        await secured.admin.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
      };
      await clean('compact');
      expect(await notify('orders')).to.equal('INVALID_CONFIG');
      await clean('delete');
    });

    it('lists all groups to principals that may describe the cluster', async () => {
      expect((await ann.call(groupService.ListGroups, {})).groups).to.deep.equal([]);
      await secured.allow(onCluster('describe'));
      expect((await ann.call(groupService.ListGroups, {})).groups.map(({ groupId }) => groupId)).to.include(
        'payers',
      );
    });

    it('omits topics that the principal may not describe', async () => {
      await secured.allow(topic('read', 'secrets'));
      const { topics } = await ann.call(clusterService.GetMetadata, { allTopics: true });
      expect(topics.map(({ name }) => name)).to.deep.equal(['secrets']);
    });

    it('rejects ACLs for hosts that no client address can match', async () => {
      const hosts = ['fe80::1%eth0', 'fe80::1%', '::1/64', '::ffff:10.0.0.1', '0:0:0:0:0:0:0:1', 'localhost'];
      const acls = hosts.map((host) => ({
        ...topic('write', 'hosted'),
        patternType: 'literal',
        permission: 'allow',
        host,
      }));
      const { results } = await secured.admin.call(securityService.CreateAcls, { acls });
      expect(results.map(({ error }) => error?.name)).to.deep.equal(hosts.map(() => 'INVALID_REQUEST'));
    });

    it('supports prefixed ACLs and hosts', async () => {
      await secured.broker.createTopic('app-1');
      const produce = { partitions: [{ topic: 'app-1', partition: 0, batches: batchOf(['x']) }] };
      const notify = async (): Promise<string | undefined> =>
        (await ann.call(streamed.Produce, produce)).results[0]!.error?.name;
      await secured.allow({ ...topic('write', 'app-'), patternType: 'prefixed', host: '10.0.0.1' });
      expect(await notify()).to.equal(TOPIC);
      await secured.allow({ ...topic('write', 'app-'), patternType: 'prefixed', host: '127.0.0.1' });
      expect(await notify()).to.equal(undefined);
      await secured.allow({ ...topic('write', 'app-1'), principal: 'User:*', permission: 'deny' });
      expect(await notify()).to.equal(TOPIC);
    });

    it('requires write access to the transactional ID of a producer', async () => {
      await secured.broker.createTopic('orders');
      await secured.allow(topic('write'));
      const partitions = [{ topic: 'orders', partition: 0, batches: batchOf(['x']) }];
      const notify = async (transactionalId: string): Promise<string | undefined> =>
        (await ann.call(streamed.Produce, { partitions, transactionalId })).results[0]!.error?.name;
      expect(await notify('payments')).to.equal('TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
      await secured.allow({ ...topic('write'), resourceType: 'transactional-id', resourceName: 'payments' });
      expect(await notify('payments')).to.equal(undefined);
      expect(await notify('refunds')).to.equal('TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
    });

    it('re-evaluates permissions of a metadata watch on each change', async () => {
      await secured.broker.createTopic('orders');
      const { path, requestSerialize, responseDeserialize } = clusterService.WatchMetadata;
      const request = { topics: [{ name: 'orders' }] };
      const watch = ann.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
      watch.on('error', () => undefined);
      const responses = watch[Symbol.asyncIterator]() as AsyncIterator<{
        metadata: { topics: { error: { name: string } | null }[] };
      }>;
      const shown = async (): Promise<string> => {
        const { value } = await responses.next();
        const { metadata } = value as { metadata: { topics: { error: { name: string } | null }[] } };
        return metadata.topics[0]!.error?.name ?? 'described';
      };
      expect(await shown()).to.equal(TOPIC);
      await secured.allow(topic('describe'));
      expect(await shown()).to.equal('described');
      await secured.allow({ ...topic('describe'), permission: 'deny' });
      expect(await shown()).to.equal(TOPIC);
      watch.cancel();
    });

    it('allows health watches for everyone, and reflection for authenticated clients', async () => {
      const unknown = secured.caller();
      const { path, requestSerialize, responseDeserialize } = healthService.Watch;
      const health = unknown.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {
        service: '',
      });
      health.on('error', () => undefined);
      const [seen] = (await once(health, 'data')) as [{ status: string }];
      expect(seen.status).to.equal('SERVING');
      health.cancel();
      const listed = async (from: TestCaller): Promise<string> => {
        const info = reflectionService.ServerReflectionInfo;
        const stream = from.client.makeBidiStreamRequest(
          info.path,
          info.requestSerialize,
          info.responseDeserialize,
        );
        stream.write({ listServices: '' });
        return new Promise((resolve) => {
          stream.on('error', (error: ServiceError) => resolve(`status ${status[error.code]}`));
          stream.on('data', () => {
            resolve('served');
            stream.cancel();
          });
        });
      };
      expect(await listed(unknown)).to.equal('status UNAUTHENTICATED');
      expect(await listed(ann)).to.equal('served');
    });

    it('re-evaluates permissions of a stream on each request', async () => {
      await secured.broker.createTopic('orders');
      const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
      const produce = ann.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      const results = produce[Symbol.asyncIterator]() as AsyncIterator<{
        response: { results: { error: { name: string } | null }[] };
      }>;
      const send = async (correlationId: number): Promise<string | undefined> => {
        const partitions = [{ topic: 'orders', partition: 0, batches: batchOf(['y']) }];
        produce.write({ correlationId, request: { partitions } });
        const { value } = await results.next();
        return (value as { response: { results: { error: { name: string } | null }[] } }).response.results[0]!
          .error?.name;
      };
      expect(await send(1)).to.equal(TOPIC);
      await secured.allow(topic('write'));
      expect(await send(2)).to.equal(undefined);
      await secured.allow({ ...topic('write'), permission: 'deny' });
      expect(await send(3)).to.equal(TOPIC);
      produce.on('error', () => undefined);
      produce.cancel();

      const fetchMethod = logService.FetchStream;
      const fetch = ann.client.makeBidiStreamRequest(
        fetchMethod.path,
        fetchMethod.requestSerialize,
        fetchMethod.responseDeserialize,
      );
      const pushes = fetch[Symbol.asyncIterator]() as AsyncIterator<{
        results: { error: { name: string } | null; batches: Buffer }[];
      }>;
      const next = async (): Promise<string> => {
        const { value } = await pushes.next();
        const [result] = (value as { results: { error: { name: string } | null; batches: Buffer }[] })
          .results;
        return result!.error?.name ?? `${result!.batches.length > 0}`;
      };
      const add = [{ topic: 'orders', partition: 0, fetchOffset: 0, positionId: 1 }];
      fetch.write({ add, creditBytes: 1_000_000 });
      expect(await next()).to.equal(TOPIC);
      await secured.allow(topic('read'));
      fetch.write({ add, creditBytes: 1_000_000 });
      expect(await next()).to.equal('true');
      // Records produced after the permission was revoked are not sent.
      await secured.allow({ ...topic('read'), permission: 'deny' });
      await secured.broker.produce({ topic: 'orders', partition: 0, batches: batchOf(['z']) });
      expect(await next()).to.equal(TOPIC);
      fetch.on('error', () => undefined);
      fetch.cancel();

      const shareMethod = logService.ShareStream;
      const share = ann.client.makeBidiStreamRequest(
        shareMethod.path,
        shareMethod.requestSerialize,
        shareMethod.responseDeserialize,
      );
      const responses = share[Symbol.asyncIterator]();
      const sendRequest = async (): Promise<string | undefined> => {
        share.write({ calls: [{ fetch: { groupId: 'payers', memberId: 'm' } }] });
        const { value } = (await responses.next()) as IteratorYieldResult<ShareStreamResponseOutput>;
        return value.results[0]!.fetch!.error?.name;
      };
      expect(await sendRequest()).to.equal(GROUP);
      await secured.allow(group('read'));
      expect(await sendRequest()).to.equal('GROUP_ID_NOT_FOUND');
      share.on('error', () => undefined);
      share.cancel();
    });

    it('authorizes each heartbeat of a stream on its own', async () => {
      const { path, requestSerialize, responseDeserialize } = groupService.ShareGroupHeartbeatStream;
      await secured.allow(group('read'));
      const stream = ann.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      const heartbeats = ['others', 'payers'].map((groupId, correlationId) => {
        return { correlationId, request: { groupId, memberId: 'm', memberEpoch: 1 } };
      });
      stream.end({ heartbeats });
      const errors: (string | undefined)[] = [];
      for await (const { results } of stream as AsyncIterable<ShareGroupHeartbeatStreamResponseOutput>) {
        for (const { correlationId, response } of results) errors[correlationId] = response!.error?.name;
      }
      expect(errors[0]).to.equal(GROUP);
      expect(errors[1]).to.be.a('string').and.not.equal(GROUP);
    });
  });
});
