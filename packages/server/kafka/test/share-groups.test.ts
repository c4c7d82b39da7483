// Membership of share groups over the Kafka protocol, against a real broker.

import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { errorTable } from '@tidemark/core';
import { clusterService } from '@tidemark/grpc';
import { batchOf, type TestBroker } from '../../broker/test/harness.ts';
import * as messages from '../src/generated/apis.ts';
import type { RequestOf, ResponseOf } from '../src/wire/api.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';
import { isLoading } from './kafka-member.ts';
import { TransactionalProducer } from './transactional-producer.ts';

const { GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP } = errorTable;
const GROUP_RESOURCE = 32;

describe('share groups over the Kafka protocol', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let topicId: string;
  const clients: KafkaClient[] = [];
  before(async () => {
    ({ broker, context } = await startWithContext({
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.share.session.timeout.ms': '600000',
    }));
    await broker.createTopic('orders', 2);
    const { topics } = await broker.call(clusterService.GetMetadata, { topics: [{ name: 'orders' }] });
    topicId = topics[0]!.topicId;
  });
  afterEach(() => {
    for (const client of clients.splice(0)) client.close();
  });
  after(() => broker.stop());

  const connect = async (): Promise<KafkaClient> => {
    const client = await KafkaClient.connect(context, { ...ANONYMOUS_CALLER, host: '127.0.0.1' });
    clients.push(client);
    await client.send(messages.findCoordinator, 6, { keyType: 0, coordinatorKeys: ['workers'] });
    return client;
  };
  type Beat = Partial<RequestOf<typeof messages.shareGroupHeartbeat>>;
  const beat = async (client: KafkaClient, memberId: string, memberEpoch: number, fields: Beat = {}) => {
    for (;;) {
      const response = await client.send(messages.shareGroupHeartbeat, 1, {
        groupId: 'workers',
        memberId,
        memberEpoch,
        rackId: null,
        subscribedTopicNames: memberEpoch === 0 ? ['orders'] : null,
        ...fields,
      });
      if (!isLoading(response.errorCode)) return response;
    }
  };
  const partitionsOf = ({ assignment }: ResponseOf<typeof messages.shareGroupHeartbeat>) =>
    assignment?.topicPartitions.flatMap(({ partitions }) => partitions);
  /**
   * Sends heartbeats until the member has both partitions. A heartbeat waits only a second for their share
   * states.
   */
  const untilAssigned = async (
    client: KafkaClient,
    memberId: string,
    memberEpoch: number,
    fields: Beat = {},
  ) => {
    let response = await beat(client, memberId, memberEpoch, fields);
    while (partitionsOf(response)?.length !== 2) {
      expect(response.errorCode).to.equal(0);
      response = await beat(client, memberId, response.memberEpoch, {
        ...fields,
        subscribedTopicNames: null,
      });
    }
    return response;
  };

  it('gives a new member its partitions, and shares them with others in their first response', async () => {
    const [one, two, three] = [await connect(), await connect(), await connect()];
    const first = await untilAssigned(one, 'a', 0);
    expect(first.assignment).to.deep.equal({ topicPartitions: [{ topicId, partitions: [0, 1] }] });
    expect(partitionsOf(await beat(two, 'b', 0))).to.deep.equal([0, 1]);
    expect(partitionsOf(await beat(three, 'c', 0))).to.deep.equal([0, 1]);

    const { groups } = await one.send(messages.shareGroupDescribe, 1, { groupIds: ['workers'] });
    expect(groups[0]).to.include({ errorCode: 0, groupState: 'Stable', assignorName: 'simple' });
    expect(groups[0]!.members.map(({ memberId }) => memberId)).to.have.members(['a', 'b', 'c']);
    expect(groups[0]!.members[0]!.assignment.topicPartitions[0]).to.include({ topicName: 'orders' });
    const { groups: listed } = await one.send(messages.listGroups, 5, {
      statesFilter: [],
      typesFilter: ['share'],
    });
    const state = { groupState: 'Stable', groupType: 'share' };
    expect(listed).to.deep.equal([{ groupId: 'workers', protocolType: 'share', ...state }]);
  });

  it('tells an empty partition from one that starts with an open transaction', async () => {
    await broker.createTopic('payments', 2);
    const client = await connect();
    const groupId = 'committed';
    const configs = [{ name: 'share.isolation.level', value: 'read_committed', configOperation: 0 }];
    const resources = [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configs }];
    await client.send(messages.incrementalAlterConfigs, 1, { resources, validateOnly: false });
    await untilAssigned(client, 'a', 0, { groupId, subscribedTopicNames: ['payments'] });
    const producer = new TransactionalProducer(client, 'payments');
    await producer.init();
    expect(await producer.send('payments', ['open'])).to.equal('ok');

    const { groups } = await client.send(messages.describeShareGroupOffsets, 1, {
      groups: [{ groupId, topics: null }],
    });
    const [open, empty] = groups[0]!.topics[0]!.partitions;
    expect(open).to.include({ startOffset: 0, lag: 0 });
    expect(empty).to.include({ startOffset: -1, lag: -1 });
  });

  it('has offsets that can be changed and deleted while it has no members', async () => {
    const states = new Map<string, { stateEpoch: number; startOffset: number }>();
    const groupPartitionKey = ({ groupId, partition }: { groupId: string; partition: number }) =>
      `${groupId} ${partition}`;
    context.groups.useShareStates({
      initialize: ({ stateEpoch, startOffset, ...id }) => {
        states.set(groupPartitionKey(id), { stateEpoch, startOffset });
        return Promise.resolve(undefined);
      },
      delete: (id) => Promise.resolve(void states.delete(groupPartitionKey(id))),
      summary: (id) =>
        Promise.resolve({
          ok: true,
          ...states.get(groupPartitionKey(id))!,
          leaderEpoch: 3,
          completeCount: 1,
        }),
    });
    await broker.produce({ topic: 'orders', partition: 0, batches: batchOf(['a', 'b', 'c', 'd']) });
    const client = await connect();
    const alter = async (startOffset: number): Promise<readonly number[]> => {
      const partitions = [0, 9].map((partitionIndex) => ({ partitionIndex, startOffset }));
      const topics = [{ topicName: 'orders', partitions }];
      const response = await client.send(messages.alterShareGroupOffsets, 0, { groupId: 'queue', topics });
      return [
        response.errorCode,
        ...response.responses.flatMap((each) => each.partitions.map((one) => one.errorCode)),
      ];
    };
    const offsets = async (partitions: number[] | null) => {
      const topics = partitions && [{ topicName: 'orders', partitions }];
      const requested = { groups: [{ groupId: 'queue', topics }] };
      const { groups } = await client.send(messages.describeShareGroupOffsets, 1, requested);
      return groups[0]!.topics.flatMap((topic) =>
        topic.partitions.map(({ partitionIndex, startOffset, lag }) => [partitionIndex, startOffset, lag]),
      );
    };
    const unknown = errorTable.UNKNOWN_TOPIC_OR_PARTITION.code;
    expect(await alter(1)).to.deep.equal([0, 0, unknown]);
    expect(await offsets(null)).to.deep.equal([[0, 1, 2]]);
    expect(await offsets([0, 1])).to.deep.equal([
      [0, 1, 2],
      [1, -1, -1],
    ]);
    const joined = await beat(client, 'a', 0, { groupId: 'queue' });
    expect(partitionsOf(joined)).to.deep.equal([0]);
    await untilAssigned(client, 'a', joined.memberEpoch, { groupId: 'queue' });
    expect(states.get('queue 1')).to.include({ startOffset: 0 });
    expect(await offsets([1]), 'a partition without records').to.deep.equal([[1, -1, -1]]);
    expect(states.get('queue 0'), 'not replaced').to.deep.equal({ stateEpoch: 2, startOffset: 1 });
    expect((await alter(0))[0]).to.equal(NON_EMPTY_GROUP.code);
    await beat(client, 'a', -1, { groupId: 'queue' });
    const topics = [{ topicName: 'orders' }];
    const deleted = await client.send(messages.deleteShareGroupOffsets, 0, { groupId: 'queue', topics });
    expect(deleted.responses[0]).to.include({ topicName: 'orders', errorCode: 0 });
    expect([states.size, await offsets(null)]).to.deep.equal([0, []]);
  });

  it('does not mix with consumer groups, and can be deleted without members', async () => {
    const client = await connect();
    const requested = { groupIds: ['workers'] };
    const consumer = await client.send(messages.consumerGroupDescribe, 1, requested);
    const classic = await client.send(messages.describeGroups, 6, { groups: ['workers'] });
    expect([consumer.groups[0]!.errorCode, classic.groups[0]!.errorCode]).to.deep.equal([
      GROUP_ID_NOT_FOUND.code,
      GROUP_ID_NOT_FOUND.code,
    ]);
    const deletion = async (): Promise<number> => {
      const { results } = await client.send(messages.deleteGroups, 2, { groupsNames: ['workers'] });
      return results[0]!.errorCode;
    };
    expect(await deletion()).to.equal(NON_EMPTY_GROUP.code);
    for (const member of ['a', 'b', 'c'])
      expect(await beat(client, member, -1)).to.include({ memberEpoch: -1 });
    expect(await deletion()).to.equal(0);
    const { groups } = await client.send(messages.shareGroupDescribe, 1, requested);
    expect(groups[0]!.errorCode).to.equal(GROUP_ID_NOT_FOUND.code);
  });
});
