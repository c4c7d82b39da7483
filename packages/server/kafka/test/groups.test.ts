// Consumer groups over the Kafka protocol, in all offered versions, against a real broker.

import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { Consumer, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { errorTable } from '@tidemark/core';
import { rangeAssignor, assignorMembers, type GroupId, type MemberId } from '@tidemark/group';
import { adminService, clusterService, groupService } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { batchOf, type TestBroker } from '../../broker/test/harness.ts';
import * as messages from '../src/generated/apis.ts';
import type { RequestOf, ResponseOf } from '../src/wire/api.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';
import { sendAt, isLoading, KafkaMember } from './kafka-member.ts';

const SETTINGS = { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.num.partitions': '3' };
const LEVELS = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
const { GROUP_ID_NOT_FOUND, ILLEGAL_GENERATION, INVALID_GROUP_ID, INVALID_REQUEST } = errorTable;
const { UNKNOWN_MEMBER_ID, UNKNOWN_TOPIC_ID } = errorTable;

/** The partitions of `orders` for each member, as Kafka's range assignor distributes them. */
function assigned(joined: ResponseOf<typeof messages.joinGroup>['members']): Record<string, number[]> {
  const members = assignorMembers(
    joined.map(({ memberId, metadata }) => ({
      memberId: memberId as MemberId,
      instanceId: undefined,
      metadata: metadata,
    })),
  );
  if (!members.ok) throw new Error(members.message);
  const partitions = rangeAssignor.assign(new Map([['orders', 4]]), members.members);
  return Object.fromEntries(
    [...partitions].map(([id, each]) => [id, each.map(({ partition }) => partition)]),
  );
}

describe('consumer groups over the Kafka protocol', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let topicId: string;
  const clients: KafkaClient[] = [];
  before(async () => {
    ({ broker, context } = await startWithContext(SETTINGS));
    await broker.createTopic('orders', 4);
    const { topics } = await broker.call(clusterService.GetMetadata, { topics: [{ name: 'orders' }] });
    topicId = topics[0]!.topicId;
    // The first lookup of a coordinator creates the offsets topic, which every test needs.
    const first = await member(0, 'first');
    await first.send(messages.findCoordinator, { key: 'first', keyType: 0, coordinatorKeys: [] });
  });
  afterEach(() => {
    for (const client of clients.splice(0)) client.close();
  });
  after(() => broker.stop());

  const connect = async (): Promise<KafkaClient> => {
    const client = await KafkaClient.connect(context, { ...ANONYMOUS_CALLER, host: '127.0.0.1' });
    clients.push(client);
    return client;
  };
  const member = async (level: number, groupId: string, instanceId: string | null = null) =>
    new KafkaMember(await connect(), level, groupId, instanceId);

  for (const level of LEVELS) {
    it(`takes two members through a generation with version ${level}`, async () => {
      const groupId = `pair-${level}`;
      const [one, two] = [await member(level, groupId), await member(level, groupId)];
      const found = await one.send(messages.findCoordinator, {
        key: groupId,
        keyType: 0,
        coordinatorKeys: [groupId],
      });
      const coordinator = level < 4 ? found : found.coordinators![0];
      expect(coordinator).to.include({ errorCode: 0, nodeId: 1, host: '127.0.0.1', port: broker.port });

      const alone = await one.join();
      expect(alone).to.include({
        errorCode: 0,
        generationId: 1,
        leader: one.memberId,
        protocolName: 'range',
      });
      expect(alone.protocolType).to.equal(level < 7 ? null : 'consumer');
      expect(one.memberId).to.match(/^test-[0-9a-f]{8}-/);
      expect(await one.sync({ [one.memberId]: [0, 1, 2, 3] })).to.deep.equal([0, 1, 2, 3]);

      const joining = two.join();
      await one.isRequested();
      const [leader, other] = await Promise.all([one.join(), joining]);
      expect([leader.generationId, other.generationId]).to.deep.equal([2, 2]);
      expect(leader.members.map(({ memberId }) => memberId)).to.have.members([one.memberId, two.memberId]);
      expect(other).to.include({ leader: one.memberId }).and.have.property('members').that.is.empty;
      const synced = [two.sync(), one.sync({ [one.memberId]: [0, 1], [two.memberId]: [2, 3] })];
      expect(await Promise.all(synced)).to.deep.equal([
        [2, 3],
        [0, 1],
      ]);
      expect(await two.heartbeat()).to.equal('ok');

      expect(await two.leave()).to.deep.equal(level < 3 ? [0] : [0, 0]);
      await one.isRequested();
      expect(await two.heartbeat()).to.equal('UNKNOWN_MEMBER_ID');
      const late = await two.leave();
      expect(late).to.deep.equal(level < 3 ? [UNKNOWN_MEMBER_ID.code] : [0, UNKNOWN_MEMBER_ID.code]);
      expect((await one.join()).generationId).to.equal(3);
    });

    it(`commits, fetches and deletes offsets with version ${level}`, async () => {
      const groupId = `offsets-${level}`;
      const one = await member(level, groupId);
      await one.join();
      await one.sync({ [one.memberId]: [0, 1, 2, 3] });
      const commit = async (generationId: number, ...partitions: number[]): Promise<readonly number[]> => {
        const { topics } = await one.send(messages.offsetCommit, {
          groupId,
          memberId: one.memberId,
          generationIdOrMemberEpoch: generationId,
          retentionTimeMs: 1,
          topics: [
            {
              name: 'orders',
              topicId,
              partitions: partitions.map((partitionIndex) => ({
                partitionIndex,
                committedOffset: 10 + partitionIndex,
                committedLeaderEpoch: 0,
                committedMetadata: partitionIndex === 0 ? 'note' : null,
              })),
            },
          ],
        });
        expect(topics.map((topic) => topic.name || topic.topicId)).to.deep.equal([
          level < 10 ? 'orders' : topicId,
        ]);
        return topics[0]!.partitions.map(({ errorCode }) => errorCode);
      };
      expect(await commit(7, 0, 1)).to.deep.equal([ILLEGAL_GENERATION.code, ILLEGAL_GENERATION.code]);
      expect(await commit(one.generationId, 0, 3)).to.deep.equal([0, 0]);

      const fetch = async (partitionIndexes: readonly number[] | null) => {
        const topics = partitionIndexes && [{ name: 'orders', topicId, partitionIndexes }];
        const fetched = await one.send(messages.offsetFetch, {
          groupId,
          topics,
          requireStable: true,
          groups: [{ groupId, memberId: null, memberEpoch: -1, topics }],
        });
        const group = level < 8 ? fetched : fetched.groups[0]!;
        expect(group.errorCode).to.equal(0);
        expect(group.topics!.map(({ name }) => name)).to.deep.equal([level < 10 ? 'orders' : '']);
        return group.topics![0]!.partitions.map((each) => [
          ...[each.partitionIndex, each.committedOffset, each.metadata, each.errorCode],
        ]);
      };
      const committed = [
        [0, 10, 'note', 0],
        [3, 13, '', 0],
      ];
      expect(await fetch([0, 3])).to.deep.equal(committed);
      expect(await fetch([1])).to.deep.equal([[1, -1, '', 0]]);
      if (level >= 2) expect(await fetch(null)).to.deep.equal(committed);

      await one.leave();
      const topics = ['orders', 'nowhere'].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] }));
      const deleted = await one.send(messages.offsetDelete, { groupId, topics });
      expect(deleted.errorCode).to.equal(0);
      expect(deleted.topics).to.deep.equal([
        { name: 'orders', partitions: [{ partitionIndex: 0, errorCode: 0 }] },
        { name: 'nowhere', partitions: [{ partitionIndex: 0, errorCode: 3 }] },
      ]);
      expect(await fetch([0, 3])).to.deep.equal([[0, -1, '', 0], committed[1]]);
      // A consumer that is not a member of the group.
      one.memberId = '';
      expect(await commit(-1, 1)).to.deep.equal([0]);
    });

    it(`lists, describes and deletes groups with version ${level}`, async () => {
      const groupId = `admin-${level}`;
      const one = await member(level, groupId);
      await one.join();
      await one.sync({ [one.memberId]: [0] });
      const list = async (statesFilter: readonly string[], typesFilter: readonly string[]) => {
        const { errorCode, groups } = await one.send(messages.listGroups, {
          statesFilter,
          typesFilter,
        });
        expect(errorCode).to.equal(0);
        return groups.find((group) => group.groupId === groupId);
      };
      expect(await list([], [])).to.deep.equal({
        groupId,
        protocolType: 'consumer',
        groupState: level < 4 ? '' : 'Stable',
        groupType: level < 5 ? '' : 'classic',
      });
      if (level >= 4) expect(await list(['Empty', 'Reconciling'], [])).to.equal(undefined);
      if (level >= 5) expect(await list(['stable'], ['consumer'])).to.equal(undefined);
      if (level >= 5) expect(await list(['stable'], ['Classic'])).to.include({ groupId });

      const groups = [groupId, 'none'];
      const described = await one.send(messages.describeGroups, { groups });
      expect(described.groups[0]).to.include({ groupState: 'Stable', protocolData: 'range', errorCode: 0 });
      expect(described.groups[0]!.members).to.have.length(1);
      expect(described.groups[0]!.members[0]).to.include({
        memberId: one.memberId,
        clientHost: '/127.0.0.1',
      });
      expect(described.groups[1]).to.include({
        groupState: 'Dead',
        errorCode: level < 6 ? 0 : GROUP_ID_NOT_FOUND.code,
      });

      const deletion = async () => {
        const { results } = await one.send(messages.deleteGroups, { groupsNames: groups });
        return results.map(({ errorCode }) => errorCode);
      };
      expect(await deletion()).to.deep.equal([errorTable.NON_EMPTY_GROUP.code, GROUP_ID_NOT_FOUND.code]);
      await one.leave();
      expect(await deletion()).to.deep.equal([0, GROUP_ID_NOT_FOUND.code]);
    });
  }

  it('rejects a seek while a client commits without being a member', async () => {
    const connection = context.connections.add({
      protocol: 'kafka',
      listenerName: 'KAFKA',
      host: 'h',
      port: 1,
      destroy: () => undefined,
    });
    const client = await KafkaClient.connect(context, { ...ANONYMOUS_CALLER, connection });
    clients.push(client);
    const partitions = [
      { partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: null },
    ];
    await until(async () => {
      await client.send(messages.findCoordinator, 0, { key: 'standalone' });
      const { topics } = await client.send(messages.offsetCommit, 8, {
        groupId: 'standalone',
        memberId: '',
        generationIdOrMemberEpoch: -1,
        topics: [{ name: 'orders', topicId, partitions }],
      });
      return topics[0]!.partitions[0]!.errorCode === 0;
    });
    const seek = async () =>
      (
        await broker.call(groupService.SeekGroup, {
          groupId: 'standalone',
          partitions: [{ topic: 'orders', partition: 0, offset: 0 }],
        })
      ).error;
    expect(await seek()).to.include({ name: 'NON_EMPTY_GROUP' });
    context.connections.remove(connection);
    expect(await seek()).to.equal(null);
  });

  it('gives a restarted static leader its assignment, and no work in versions that cannot say so', async () => {
    for (const level of [8, 9]) {
      const groupId = `static-${level}`;
      const before = await member(level, groupId, 'a');
      await before.join();
      await before.sync({ [before.memberId]: [0, 1] });
      const restarted = await member(level, groupId, 'a');
      const joined = await restarted.join();
      expect(joined.generationId).to.equal(1);
      expect(joined.skipAssignment).to.equal(level === 9);
      expect(joined.members).to.have.length(level === 9 ? 1 : 0);
      expect(joined.leader).to.equal(level === 9 ? restarted.memberId : '');
      expect(await restarted.sync()).to.deep.equal([0, 1]);
      expect(await before.heartbeat()).to.equal('FENCED_INSTANCE_ID');
    }
  });

  it('keeps the offsets -2 and -1, with which kafkajs resets a group', async () => {
    const one = await member(5, 'reset');
    for (const offset of [-2, -1]) {
      for (;;) {
        const { topics } = await one.send(messages.offsetCommit, {
          groupId: 'reset',
          memberId: '',
          generationIdOrMemberEpoch: -1,
          topics: [
            {
              name: 'orders',
              topicId: '',
              partitions: [
                {
                  partitionIndex: 0,
                  committedOffset: offset,
                  committedLeaderEpoch: -1,
                  committedMetadata: null,
                },
              ],
            },
          ],
        });
        const code = topics[0]!.partitions[0]!.errorCode;
        if (isLoading(code)) continue;
        expect(code).to.equal(0);
        break;
      }
      const fetched = await one.send(messages.offsetFetch, { groupId: 'reset', topics: null });
      expect(fetched.topics![0]!.partitions[0]!.committedOffset).to.equal(offset);
    }
  });

  it('stores the retention time of a commit, which only old versions have', async () => {
    const one = await member(2, 'monthly');
    const partitions = [
      { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: null },
    ];
    const keptFor = async (retentionTimeMs: number): Promise<number | undefined> => {
      for (;;) {
        const { topics } = await one.send(messages.offsetCommit, {
          groupId: 'monthly',
          memberId: '',
          generationIdOrMemberEpoch: -1,
          retentionTimeMs,
          topics: [{ name: 'orders', topicId: '', partitions }],
        });
        if (!isLoading(topics[0]!.partitions[0]!.errorCode)) break;
      }
      const fetched = context.groups.fetchOffsets('monthly' as GroupId, undefined);
      if (!fetched.ok) throw new Error(fetched.message);
      const { commitTimestampMs, expireTimestampMs } = fetched.offsets[0]!.committed!;
      return expireTimestampMs && expireTimestampMs - commitTimestampMs;
    };
    expect([await keptFor(2_592_000_000), await keptFor(-1)]).to.deep.equal([2_592_000_000, undefined]);
  });

  it('starts a group at offset 0 of a recreated topic', async () => {
    const one = await member(5, 'again');
    await one.join();
    await one.sync({ [one.memberId]: [0] });
    await broker.createTopic('again', 2);
    const { memberId, generationId } = one;
    const offset = { committedOffset: 7, committedLeaderEpoch: -1, committedMetadata: null };
    const { topics } = await one.send(messages.offsetCommit, {
      groupId: 'again',
      memberId,
      generationIdOrMemberEpoch: generationId,
      topics: [{ name: 'again', topicId: '', partitions: [{ partitionIndex: 0, ...offset }] }],
    });
    expect(topics[0]!.partitions[0]!.errorCode).to.equal(0);
    await broker.call(adminService.DeleteTopics, { topics: [{ name: 'again' }] });
    await broker.createTopic('again', 2);
    const fetched = await one.send(messages.offsetFetch, {
      groupId: 'again',
      topics: ['again', 'orders'].map((name) => ({ name, topicId: '', partitionIndexes: [0, 1] })),
    });
    const offsets = fetched.topics!.map((each) =>
      each.partitions.map(({ committedOffset }) => committedOffset),
    );
    expect(offsets).to.deep.equal([
      [0, 0],
      [-1, -1],
    ]);
  });

  it('does not find coordinators of share groups, and says why', async () => {
    const client = await connect();
    for (const level of [1, 6]) {
      const found = await client.send(messages.findCoordinator, level, {
        key: 'mover',
        keyType: 2,
        coordinatorKeys: ['mover'],
      });
      const response = level < 4 ? found : found.coordinators![0]!;
      expect(response).to.include({ errorCode: INVALID_REQUEST.code, nodeId: -1 });
      expect(response.errorMessage).to.match(/^coordinators of type 2 are not supported/);
    }
  });

  describe('with the consumer protocol', () => {
    // Creates the topic of the coordinators.
    before(async () => {
      await (await connect()).send(messages.findCoordinator, 6, { keyType: 0, coordinatorKeys: ['new'] });
    });

    type Beat = Partial<RequestOf<typeof messages.consumerGroupHeartbeat>>;
    const beat = async (client: KafkaClient, groupId: string, memberEpoch: number, fields: Beat = {}) => {
      const joining = { subscribedTopicNames: ['orders'], rebalanceTimeoutMs: 60_000, topicPartitions: [] };
      for (;;) {
        const response = await client.send(messages.consumerGroupHeartbeat, 1, {
          groupId,
          memberEpoch,
          instanceId: null,
          rackId: null,
          rebalanceTimeoutMs: -1,
          subscribedTopicNames: null,
          serverAssignor: null,
          topicPartitions: null,
          ...(memberEpoch === 0 ? joining : {}),
          ...fields,
        });
        if (!isLoading(response.errorCode)) return response;
      }
    };
    const owning = (...partitions: number[]): Beat => ({ topicPartitions: [{ topicId, partitions }] });
    const has = ({ memberEpoch, assignment }: ResponseOf<typeof messages.consumerGroupHeartbeat>) => ({
      epoch: memberEpoch,
      partitions: assignment?.topicPartitions.flatMap(({ partitions }) => partitions),
    });

    it('keeps consumers of both protocols out of a filtered group, and lets no binding stop them', async () => {
      const endpoint = { protocol: 'kafka', listenerName: 'KAFKA', host: '', port: 0 } as const;
      const connection = context.connections.add({ ...endpoint, destroy: () => undefined });
      clients.push(await KafkaClient.connect(context, { ...ANONYMOUS_CALLER, connection }));
      const classic = new KafkaMember(clients.at(-1)!, 9, 'bound', null);
      await classic.join();
      await classic.sync();
      const admin = new Admin({ brokers: [`127.0.0.1:${broker.port}`] });
      const outcomes = [
        await admin.groups.bind('bound', 'orders', 'eu.#').catch(String),
        await admin.groups.bind('bound', 'orders', ['eu.#', { type: 'fanout' }]),
        await admin.groups.unbind('bound', 'orders', { type: 'fanout' }).catch(String),
      ];
      await admin.configs.alterMany([
        { resource: { type: 'group', name: 'bound' }, changes: { 'share.filter.tags': 'a' } },
      ]);
      await admin.groups.bind('idle', 'orders', 'eu.#').finally(() => admin.close());
      expect(outcomes.join()).to.match(/NON_EMPTY_GROUP.*,true,.*NON_EMPTY_GROUP/);
      expect(await classic.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
      expect((await classic.join()).errorCode).to.equal(errorTable.INCONSISTENT_GROUP_PROTOCOL.code);
      const { errorCode, errorMessage } = await beat(await connect(), 'idle', 0, { memberId: 'a' });
      expect(errorCode).to.equal(INVALID_REQUEST.code);
      expect(errorMessage).to.include('use a share consumer');
    });

    it('moves partitions to a new member without waiting for a heartbeat interval', async () => {
      const [one, two] = [await connect(), await connect()];
      const [a, b] = [{ memberId: 'a' }, { memberId: 'b' }];
      expect(has(await beat(one, 'new', 0, a))).to.deep.equal({ epoch: 2, partitions: [0, 1, 2, 3] });
      const waiting = beat(one, 'new', 2, { ...a, ...owning(0, 1, 2, 3) });
      const joining = beat(two, 'new', 0, b);
      expect(has(await waiting)).to.deep.equal({ epoch: 2, partitions: [0, 1] });
      const requested = { groupIds: ['new'], includeAuthorizedOperations: true };
      const [revoking] = (await one.send(messages.consumerGroupDescribe, 1, requested)).groups;
      expect(revoking).to.containSubset({
        authorizedOperations: 3_400,
        members: [{ ...a, subscribedTopicRegex: '' }],
      });
      const older = revoking!.members.at(-1)!;
      expect(older.assignment.topicPartitions[0]!.partitions).to.deep.equal([0, 1, 2, 3]);
      expect(has(await beat(one, 'new', 2, { ...a, ...owning(0, 1) }))).to.deep.equal({
        epoch: 3,
        partitions: [0, 1],
      });
      expect(has(await joining)).to.deep.equal({ epoch: 3, partitions: [2, 3] });

      const { groups } = await one.send(messages.consumerGroupDescribe, 1, { groupIds: ['new'] });
      expect(groups[0]).to.deep.include({ groupState: 'Stable', groupEpoch: 3, assignorName: 'uniform' });
      const members = groups[0]!.members.map(({ memberId, memberEpoch, assignment, targetAssignment }) => {
        expect(assignment).to.deep.equal(targetAssignment);
        return [memberId, memberEpoch, assignment.topicPartitions[0]!.partitions];
      });
      expect(members).to.deep.equal([
        ['b', 3, [2, 3]],
        ['a', 3, [0, 1]],
      ]);
      const classic = await one.send(messages.describeGroups, 6, { groups: ['new'] });
      expect(classic.groups[0]!.errorCode).to.equal(GROUP_ID_NOT_FOUND.code);
      const { groups: listed } = await one.send(messages.listGroups, 5, {
        statesFilter: [],
        typesFilter: ['consumer'],
      });
      expect(listed).to.deep.equal([
        { groupId: 'new', protocolType: 'consumer', groupState: 'Stable', groupType: 'consumer' },
      ]);
    });

    it('requests heartbeats as rarely as the settings of the group say', async () => {
      const client = await connect();
      expect(await beat(client, 'quiet', 0, { memberId: 'a' })).to.include({ heartbeatIntervalMs: 1_500 });
      const configs = [{ name: 'consumer.heartbeat.interval.ms', value: '10000', configOperation: 0 }];
      const resources = [{ resourceType: 32, resourceName: 'quiet', configs }];
      await client.send(messages.incrementalAlterConfigs, 1, { resources, validateOnly: false });
      expect(await beat(client, 'quiet', 0, { memberId: 'a' })).to.include({ heartbeatIntervalMs: 10_000 });
    });

    it('rejects empty IDs, and commits of versions that do not know member epochs', async () => {
      const client = await connect();
      expect(await beat(client, '', 0, { memberId: 'a' })).to.include({ errorCode: INVALID_REQUEST.code });
      expect(await beat(client, 'strict', 0, { memberId: '' })).to.include({
        errorCode: INVALID_REQUEST.code,
      });
      const { groups } = await client.send(messages.consumerGroupDescribe, 1, { groupIds: [''] });
      expect(groups[0]!.errorCode).to.equal(errorTable.INVALID_GROUP_ID.code);
      const { memberEpoch } = await beat(client, 'strict', 0, { memberId: 'a' });
      const partition = { partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1 };
      const { topics } = await client.send(messages.offsetCommit, 8, {
        groupId: 'strict',
        memberId: 'a',
        generationIdOrMemberEpoch: memberEpoch,
        topics: [{ name: 'orders', topicId, partitions: [{ ...partition, committedMetadata: null }] }],
      });
      expect(topics[0]!.partitions[0]!.errorCode).to.equal(errorTable.UNSUPPORTED_VERSION.code);
    });

    it('assigns internal topics only to patterns that ask for them', async () => {
      const client = await connect();
      const topicCount = async (groupId: string, subscribedTopicRegex: string) => {
        const fields = { memberId: 'a', subscribedTopicNames: [], subscribedTopicRegex };
        return (await beat(client, groupId, 0, fields)).assignment?.topicPartitions.length;
      };
      expect(await topicCount('wildcard', 'orders|.*offsets')).to.equal(1);
      expect(await topicCount('internal', 'orders|__consumer_.*')).to.equal(2);
    });

    it('responds to a waiting heartbeat when the client sends another request, and checks the epochs of offsets', async () => {
      const client = await connect();
      const a = { memberId: 'a' };
      await beat(client, 'busy', 0, a);
      const waiting = beat(client, 'busy', 2, { ...a, ...owning(0, 1, 2, 3) });
      const commit = async (epoch: number) => {
        const partition = { partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1 };
        const { topics } = await client.send(messages.offsetCommit, 10, {
          groupId: 'busy',
          memberId: 'a',
          generationIdOrMemberEpoch: epoch,
          topics: [{ name: '', topicId, partitions: [{ ...partition, committedMetadata: null }] }],
        });
        return topics[0]!.partitions[0]!.errorCode;
      };
      expect(await commit(2)).to.equal(0);
      expect(await waiting).to.include({ memberEpoch: 2, assignment: null });
      expect(await commit(3)).to.equal(errorTable.STALE_MEMBER_EPOCH.code);
      const fetch = async (memberEpoch: number, memberId = 'a') => {
        const topics = [{ name: '', topicId, partitionIndexes: [0] }];
        const { groups } = await client.send(messages.offsetFetch, 10, {
          groups: [{ groupId: 'busy', memberId, memberEpoch, topics }],
        });
        return groups[0]!.errorCode;
      };
      expect([await fetch(2), await fetch(3)]).to.deep.equal([0, errorTable.STALE_MEMBER_EPOCH.code]);
      expect(await fetch(2, '')).to.equal(UNKNOWN_MEMBER_ID.code);
    });
  });

  it('ignores the member and its generation if offsets of a classic or an unknown group are fetched', async () => {
    await (await member(9, 'classic-reader')).join();
    const client = await connect();
    for (const groupId of ['classic-reader', 'never-used']) {
      let errorCode: number;
      do {
        const { groups } = await client.send(messages.offsetFetch, 9, {
          groups: [{ groupId, memberId: 'a', memberEpoch: 1, topics: null }],
        });
        ({ errorCode } = groups[0]!);
      } while (isLoading(errorCode));
      expect(errorCode, groupId).to.equal(0);
    }
  });

  it('reports a topic ID that does not exist for its partitions only', async () => {
    const client = await connect();
    const unknown = Buffer.alloc(16, 3).toString('base64url');
    const partitions = [
      { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: null },
    ];
    const request = { groupId: 'ids', memberId: '', generationIdOrMemberEpoch: -1 };
    for (;;) {
      const { topics } = await client.send(messages.offsetCommit, 10, {
        ...request,
        topics: [
          { name: '', topicId: unknown, partitions },
          { name: '', topicId, partitions },
        ],
      });
      const codes = topics.map((topic) => topic.partitions[0]!.errorCode);
      if (codes.some(isLoading)) continue;
      expect(codes).to.deep.equal([UNKNOWN_TOPIC_ID.code, 0]);
      break;
    }
    const requested = [unknown, topicId].map((id) => ({ name: '', topicId: id, partitionIndexes: [0] }));
    const fetched = await client.send(messages.offsetFetch, 10, {
      groups: [{ groupId: 'ids', memberId: null, memberEpoch: -1, topics: requested }],
    });
    expect(
      fetched.groups[0]!.topics.map((topic) => [topic.topicId, topic.partitions[0]!.errorCode]),
    ).to.deep.equal([
      [topicId, 0],
      [unknown, UNKNOWN_TOPIC_ID.code],
    ]);
  });

  it('describes the protocol and the subscriptions of a group only while it is stable', async () => {
    const one = await member(6, 'unfinished');
    await one.join();
    const described = async () =>
      (await one.send(messages.describeGroups, { groups: ['unfinished'] })).groups[0]!;
    const before = await described();
    expect(before).to.include({ groupState: 'CompletingRebalance', protocolData: '' });
    expect(before.members[0]!.memberMetadata).to.have.length(0);
    await one.sync();
    expect((await described()).members[0]!.memberMetadata).not.to.have.length(0);
  });

  it('distinguishes empty, unknown and nonexistent groups as Kafka does', async () => {
    await (await member(9, 'any')).join();
    for (const level of [1, 3, 8, 9]) {
      const client = await connect();
      const commit = async (groupId: string, generationIdOrMemberEpoch: number): Promise<number> => {
        const partitions = [
          { partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: null },
        ];
        const { topics } = await sendAt(client, level, messages.offsetCommit, {
          groupId,
          memberId: '',
          generationIdOrMemberEpoch,
          topics: [{ name: 'orders', topicId, partitions }],
        });
        return topics[0]!.partitions[0]!.errorCode;
      };
      const unknown = level < 9 ? ILLEGAL_GENERATION.code : GROUP_ID_NOT_FOUND.code;
      for (const groupId of ['', 'nowhere']) expect(await commit(groupId, 4)).to.equal(unknown);
      const leave = async (groupId: string): Promise<readonly number[]> => {
        const one = new KafkaMember(client, level, groupId);
        one.memberId = 'stranger';
        return one.leave();
      };
      expect(await leave('')).to.deep.equal([INVALID_GROUP_ID.code]);
      expect(await leave('nowhere')).to.deep.equal([...(level < 3 ? [] : [0]), UNKNOWN_MEMBER_ID.code]);

      // Consumers without a group may use the empty group ID for their offsets.
      expect(await commit('', -1)).to.equal(0);
      const group = { groupId: '', topics: [{ name: 'orders', topicId, partitionIndexes: [0] }] };
      const fetched = await sendAt(client, level, messages.offsetFetch, {
        ...group,
        groups: [{ ...group, memberId: null, memberEpoch: -1 }],
      });
      const { topics } = level < 8 ? fetched : fetched.groups[0]!;
      expect(topics![0]!.partitions[0]).to.include({ committedOffset: 5, errorCode: 0 });
      const remove = async (groupId: string, partitionIndex: number) => {
        const topics = [{ name: 'orders', partitions: [{ partitionIndex }] }];
        const { errorCode, topics: removed } = await client.send(messages.offsetDelete, 0, {
          groupId,
          topics,
        });
        return errorCode || removed[0]!.partitions[0]!.errorCode;
      };
      expect(await remove('', 0)).to.equal(INVALID_GROUP_ID.code);
      expect(await remove('any', 9)).to.equal(errorTable.UNKNOWN_TOPIC_OR_PARTITION.code);
      const { results } = await sendAt(client, level, messages.deleteGroups, {
        groupsNames: ['', 'nowhere'],
      });
      expect(results.map(({ errorCode }) => errorCode)).to.deep.equal([0, GROUP_ID_NOT_FOUND.code]);
    }
  });

  it('shares the partitions of a topic with Tidemark’s own client, whichever of them leads the group', async () => {
    for (const [partition, value] of ['a', 'b', 'c', 'd'].entries()) {
      await broker.produce({ topic: 'orders', partition, batches: batchOf([value]) });
    }
    for (const leader of ['kafka', 'tidemark']) {
      const groupId = `mixed-${leader}`;
      const one = await member(9, groupId);
      const consumer = new Consumer({
        brokers: [`127.0.0.1:${broker.port}`],
        groupId,
        valueDeserializer: stringDeserializer,
        config: {
          'auto.offset.reset': 'earliest',
          'group.protocol': 'classic',
          'heartbeat.interval.ms': 100,
        },
      });
      consumer.subscribe(['orders']);
      const values = new Set<string | null>();
      const read = async (): Promise<void> => {
        for await (const { value } of consumer) values.add(value);
      };
      let reading: Promise<void>;
      if (leader === 'kafka') {
        await one.join();
        await one.sync({ [one.memberId]: [0, 1, 2, 3] });
        reading = read();
        await one.isRequested();
      } else {
        reading = read();
        while (values.size < 4) await one.send(messages.listGroups, {});
      }
      const joined = await one.join();
      expect(joined.leader === one.memberId).to.equal(leader === 'kafka');
      const mine = await one.sync(leader === 'kafka' ? assigned(joined.members) : {});
      expect(mine).to.have.length(2);
      while (consumer.assignment.length !== 2 || values.size < 2) await one.heartbeat();
      const theirs = consumer.assignment.map(({ partition }) => partition);
      expect([...(mine as number[]), ...theirs].sort()).to.deep.equal([0, 1, 2, 3]);
      await one.leave();
      await consumer.close();
      await reading;
    }
  });
});
