// Kafka's clients put all groups, partitions or filters of a call into one request and cannot split it.

import { expect } from 'chai';
import { WireReader, WireWriter } from '@tidemark/codec';
import { entryLimits } from '@tidemark/net';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
import { apiEntryLimit } from '../src/server/api-entry-limit.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

const times = <T>(length: number, item: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => item(at));
const codesOf = (results: readonly { readonly errorCode?: number | undefined }[]) => [
  ...new Set(results.map(({ errorCode }) => errorCode)),
];

describe('large requests of Kafka clients', () => {
  const ids = times(1_500, (at) => `id-${at}`);
  let broker: TestBroker;
  let client: KafkaClient;

  before(async () => {
    const started = await startWithContext({
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
    });
    broker = started.broker;
    client = await KafkaClient.connect(started.context);
    const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    await client.send(apis.createTopics, 7, { topics, timeoutMs: 60_000, validateOnly: false });
    const request = { keyType: 0, coordinatorKeys: ['any'] };
    await whenLoaded(async () => (await client.send(apis.findCoordinator, 4, request)).coordinators!);
    await whenLoaded(async () => (await client.send(apis.describeGroups, 5, { groups: ['any'] })).groups);
  });

  after(async () => {
    client.close();
    await broker.stop();
  });

  /** Repeats the request while the coordinator is loading. */
  async function whenLoaded(send: () => Promise<Parameters<typeof codesOf>[0]>) {
    for (;;) {
      const codes = codesOf(await send());
      if (!codes.some((code) => [14, 15, 16].includes(code!))) return codes;
    }
  }

  it('find, describe and delete any number of groups', async () => {
    const request = { keyType: 0, coordinatorKeys: ids };
    expect(
      await whenLoaded(async () => (await client.send(apis.findCoordinator, 4, request)).coordinators!),
    ).deep.equal([0]);
    expect(
      await whenLoaded(async () => (await client.send(apis.describeGroups, 5, { groups: ids })).groups),
    ).deep.equal([0]);
    const { results } = await client.send(apis.deleteGroups, 2, { groupsNames: ids });
    expect(results.map(({ groupId }) => groupId)).deep.equal(ids);
    expect(codesOf(results)).deep.equal([69]);
  });

  it('fetch the offsets of many partitions for many groups, but not of one group again and again @extended', async () => {
    const topics = [{ name: 'orders', partitionIndexes: times(150, (at) => at) }];
    const groups = ids.map((groupId) => ({ groupId, topics }));
    const fetched = await client.send(apis.offsetFetch, 8, { groups } as never);
    expect(fetched.groups.map((group) => group.topics[0]!.partitions.length)).deep.equal(ids.map(() => 150));
    const repeated = ids.map(() => ({ groupId: 'same', topics: null }));
    expect(
      codesOf((await client.send(apis.offsetFetch, 8, { groups: repeated } as never)).groups),
    ).deep.equal([42]);
  });

  it('fetch the offsets of one group in several turns, and get each topic once @extended', async () => {
    const wanted = { orders: times(25_000, (at) => at), other: [0] };
    const topics = Object.entries(wanted).map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
    const { groups } = await client.send(apis.offsetFetch, 8, {
      groups: [{ groupId: 'wide', topics }],
    } as never);
    const found = groups[0]!.topics.map(({ name, partitions }) => [
      name,
      partitions.map(({ partitionIndex }) => partitionIndex),
    ]);
    expect(found).deep.equal(Object.entries(wanted));
  });

  it('find and describe any number of transactional IDs @extended', async () => {
    const request = { keyType: 1, coordinatorKeys: ids };
    expect(
      await whenLoaded(async () => (await client.send(apis.findCoordinator, 4, request)).coordinators!),
    ).deep.equal([0]);
    const describeAll = async (transactionalIds: readonly string[]) =>
      (await client.send(apis.describeTransactions, 0, { transactionalIds })).transactionStates;
    expect(await whenLoaded(() => describeAll(ids))).deep.equal([105]);
    expect(codesOf(await describeAll(ids.map(() => 'same')))).deep.equal([42]);
  });

  it('fetch more than 10,000 partitions @extended', async () => {
    const partitions = times(12_000, (partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 }));
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: 1, topics: [{ topic: 'orders', partitions }] };
    const { responses } = await client.send(apis.fetch, 4, request as never);
    expect(codesOf(responses[0]!.partitions)).deep.equal([0, 3]);
  });

  it('delete ACLs with one filter each @extended', async () => {
    const rest = { host: '*', operation: 3, permissionType: 3 };
    const creations = ids.map((resourceName) => ({
      resourceType: 2,
      resourceName,
      resourcePatternType: 3,
      principal: 'User:ann',
      ...rest,
    }));
    await client.send(apis.createAcls, 3, { creations });
    const any = {
      resourceTypeFilter: 1,
      resourceNameFilter: null,
      patternTypeFilter: 1,
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    };
    const filters = [...ids.slice(2).map((resourceNameFilter) => ({ ...any, resourceNameFilter })), any, any];
    const { filterResults } = await client.send(apis.deleteAcls, 3, { filters });
    expect(filterResults.map(({ matchingAcls }) => matchingAcls.length)).deep.equal([
      ...ids.slice(2).map(() => 1),
      2,
      0,
    ]);
    expect(filterResults[0]!.matchingAcls[0]!.resourceName).equal('id-2');
  });

  it('may reassign every partition of the cluster, even if each has its own topic and five replicas', () => {
    const partitions = 10_000;
    const { max, numberWeight } = apiEntryLimit(
      apis.alterPartitionReassignments.key,
      entryLimits(0, partitions),
    );
    expect(max).above(partitions * (2 + 5 * numberWeight));
  });

  it('get the configs of 200 groups, and an error for each further one', async () => {
    const resources = times(202, (at) => ({
      resourceType: 32,
      resourceName: `id-${at}`,
      configurationKeys: null,
    }));
    const { results } = await client.send(apis.describeConfigs, 4, { resources });
    expect([codesOf(results.slice(0, 200)), codesOf(results.slice(200))]).deep.equal([[0], [42]]);
  });

  it('may name more partitions than topics in OffsetFetch, because topics take more memory @extended', () => {
    const read = (topics: readonly { name: string; partitionIndexes: number[] }[]) => () => {
      const writer = new WireWriter();
      apis.offsetFetch.request.write(writer, 7, { groupId: 'g', topics, requireStable: false });
      const reader = new WireReader(Buffer.concat(writer.finish()));
      reader.limitEntries(apiEntryLimit(apis.offsetFetch.key, entryLimits(4 * 1024 ** 3, 0)));
      apis.offsetFetch.request.read(reader, 7);
    };
    expect(read([{ name: 't', partitionIndexes: times(900_000, (at) => at) }])).not.to.throw();
    expect(read(times(200_001, () => ({ name: 't', partitionIndexes: [] })))).to.throw('more than 200000');
  });
});
