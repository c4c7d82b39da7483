import { expect } from 'chai';
import { NodeMemory } from '@tidemark/async';
import { failure, type TidemarkError } from '@tidemark/core';
import { adminService, clusterService, quorumService } from '@tidemark/grpc';
import {
  allowAllAuthorizer,
  requests,
  requestOfRpc,
  runRequest,
  forwardedRequests,
  type ApiCall,
  type NodeContext,
} from '../src/index.ts';
import {
  contextOf,
  directory,
  imageOf,
  progress,
  quorumOf,
  replica,
  ScenarioNode,
} from './quorum-scenario.ts';

const three = { brokers: [{ id: 1 }, { id: 2 }, { id: 3 }, { id: 4 }] };
const replicas = [progress(2, 110, 12), progress(3, 60, 900), progress(4, 100, 30, false)];

function leader(): ScenarioNode {
  return new ScenarioNode(imageOf(three), quorumOf({ voterIds: [1, 2, 3], replicas }));
}

function follower(): ScenarioNode {
  return new ScenarioNode(imageOf(three), quorumOf({ voterIds: [1, 2, 3], role: 'follower' }), 2);
}

function lost(): ScenarioNode {
  const status = quorumOf({ voterIds: [1, 2, 3], role: 'prospective', leader: undefined });
  return new ScenarioNode(imageOf(three), status, 2);
}

const memory = new NodeMemory({} as never, { heapBytes: Infinity, bufferBytes: Infinity });
const client = {
  memory: memory.open(''),
  caller: { principal: 'User:ann', host: '', clientId: '' },
} as unknown as ApiCall;

/** The parts of a node that requests about the cluster need. */
const nodeContext = (node: ScenarioNode, listenerName = 'CLIENT'): NodeContext =>
  ({
    ...contextOf(node, listenerName),
    authorizer: allowAllAuthorizer,
    quotas: { isOff: true },
    metrics: { rpc: () => ({ observe: () => undefined }) },
    log: { isLevelEnabled: () => false },
    memory,
  }) as unknown as NodeContext;

/** Calls a handler with an encoded and decoded request, and encodes and decodes its response. */
async function call<I, O>(
  method: {
    requestSerialize(value: I): Buffer;
    requestDeserialize(bytes: Buffer): unknown;
    responseSerialize(value: never): Buffer;
    responseDeserialize(bytes: Buffer): O;
  },
  { name }: { readonly name: string },
  node: ScenarioNode,
  request: I,
  listenerName = 'CLIENT',
): Promise<O> {
  const arrived = method.requestDeserialize(method.requestSerialize(request));
  const definition = requestOfRpc(name)!;
  const response = (await runRequest(nodeContext(node, listenerName), definition, arrived, client)) as never;
  return method.responseDeserialize(method.responseSerialize(response));
}

describe('DescribeQuorum', () => {
  it('on the leader, returns the progress of all replicas after a read barrier', async () => {
    const node = leader();
    const response = await call(quorumService.DescribeQuorum, requests.describeQuorum, node, {});
    expect(node.barriers).to.equal(1);
    expect(response).to.deep.include({
      error: null,
      nodeId: 1,
      role: 'QUORUM_ROLE_LEADER',
      leaderId: 1,
      leaderDirectoryId: directory(1),
      term: 4,
      commitOffset: 100,
      logStartOffset: 10,
      logEndOffset: 110,
      appliedOffset: 100,
      snapshotOffset: -1,
    });
    expect(response.voters).to.deep.equal([
      {
        nodeId: 1,
        directoryId: directory(1),
        host: 'host-1',
        port: 9291,
        matchOffset: 110,
        lag: 0,
        lastContactMs: 0,
        state: 'QUORUM_REPLICA_STATE_LEADER',
      },
      {
        nodeId: 2,
        directoryId: directory(2),
        host: 'host-2',
        port: 9291,
        matchOffset: 110,
        lag: 0,
        lastContactMs: 12,
        state: 'QUORUM_REPLICA_STATE_REPLICATING',
      },
      {
        nodeId: 3,
        directoryId: directory(3),
        host: 'host-3',
        port: 9291,
        matchOffset: 60,
        lag: 50,
        lastContactMs: 900,
        state: 'QUORUM_REPLICA_STATE_REPLICATING',
      },
    ]);
    expect(response.observers.map((each) => [each.nodeId, each.lag, each.host])).to.deep.equal([
      [4, 10, 'host-4'],
    ]);
  });

  it('on a follower, returns the leader and its address for the listener of the client', async () => {
    const controller = async (listenerName: string) =>
      (await call(quorumService.DescribeQuorum, requests.describeQuorum, follower(), {}, listenerName)).error;
    expect(await controller('CLIENT_OUT')).to.deep.include({
      name: 'NOT_CONTROLLER',
      retriable: true,
      controller: { leaderId: 1, host: 'out-1', port: 19290 },
    });
    expect((await controller('CLIENT_ELSE'))?.controller).to.deep.equal({
      leaderId: 1,
      host: 'host-1',
      port: 9290,
    });
  });

  it('on a follower, returns the leader ID even if the leader has no client listener', async () => {
    const node = new ScenarioNode(imageOf({}), quorumOf({ voterIds: [1, 2, 3], role: 'follower' }), 2);
    node.onForward = () => Promise.resolve(failure('NOT_CONTROLLER'));
    const { error } = await call(quorumService.DescribeQuorum, requests.describeQuorum, node, {});
    expect(error?.controller).to.deep.equal({ leaderId: 1, host: '', port: 0 });
  });

  it('forwards the request if clients cannot reach the leader', async () => {
    const controllers = imageOf({});
    const voterIds = [1, 2, 3];
    const one = new ScenarioNode(controllers, quorumOf({ voterIds, replicas }), 1);
    const broker = new ScenarioNode(controllers, quorumOf({ voterIds, role: 'observer' }), 4);
    const served = forwardedRequests(nodeContext(one));
    broker.onForward = async (method, bytes) => {
      try {
        return { ok: true, response: await served(method, bytes) };
      } catch (error) {
        return failure((error as TidemarkError).error, (error as TidemarkError).message);
      }
    };
    const quorum = () => call(quorumService.DescribeQuorum, requests.describeQuorum, broker, {});
    const health = () =>
      call(clusterService.DescribeClusterHealth, requests.describeClusterHealth, broker, {});
    const response = await quorum();
    expect(response).to.deep.include({ error: null, nodeId: 1, role: 'QUORUM_ROLE_LEADER' });
    expect(response.voters.map(({ lag }) => lag)).to.deep.equal([0, 0, 50]);
    expect(await health()).to.deep.include({ error: null, nodeId: 1, complete: true });
    // After losing leadership, the node returns NOT_CONTROLLER, and the client looks for the new leader.
    one.quorum = quorumOf({ voterIds, role: 'follower', leader: replica(3) });
    const { error } = await quorum();
    expect(error).to.deep.include({ name: 'NOT_CONTROLLER', controller: { leaderId: 1, host: '', port: 0 } });
  });

  it('does not forward if clients can reach the leader or stale data is allowed', async () => {
    const node = follower();
    node.onForward = () => Promise.reject(new Error('forwarded'));
    const send = (allowStale: boolean) =>
      call(quorumService.DescribeQuorum, requests.describeQuorum, node, {
        allowStale,
      });
    expect((await send(false)).error?.controller?.host).to.equal('host-1');
    expect((await send(true)).nodeId).to.equal(2);
  });

  it('is forwarded for Kafka clients, which do not follow the address of the controller', async () => {
    const node = follower();
    const requested: string[] = [];
    node.onForward = (method) => {
      requested.push(method);
      return Promise.resolve({ ok: true, response: Buffer.from('{"nodeId":1}') });
    };
    const response = await call(quorumService.DescribeQuorum, requests.describeQuorum, node, {}, 'KAFKA');
    expect([response.nodeId, ...requested]).to.deep.equal([1, 'DescribeQuorum']);
  });

  it('on a leader deposed during the read barrier, returns the new leader', async () => {
    const node = leader();
    node.onBarrier = () => {
      node.quorum = quorumOf({ voterIds: [1, 2, 3], role: 'follower', leader: replica(3) });
      return undefined;
    };
    const { error } = await call(quorumService.DescribeQuorum, requests.describeQuorum, node, {});
    expect(error?.controller?.leaderId).to.equal(3);
  });

  it('without a majority, returns local data only if stale data is allowed', async () => {
    const node = lost();
    const rejected = await call(quorumService.DescribeQuorum, requests.describeQuorum, node, {});
    expect(rejected.error).to.include({ name: 'NOT_CONTROLLER', controller: null });
    const response = await call(quorumService.DescribeQuorum, requests.describeQuorum, node, {
      allowStale: true,
    });
    expect(node.barriers).to.equal(0);
    expect(response).to.deep.include({
      error: null,
      leaderId: -1,
      role: 'QUORUM_ROLE_PROSPECTIVE',
      nodeId: 2,
    });
    expect(
      response.voters.map(({ nodeId, lag, lastContactMs }) => [nodeId, lag, lastContactMs]),
    ).to.deep.equal([
      [1, -1, -1],
      [2, -1, -1],
      [3, -1, -1],
    ]);
  });
});

describe('quorum voter changes', () => {
  const request = { nodeId: 4, directoryId: directory(4), host: 'host-4', port: 9291 };

  it('accept a complete voter and reject an incomplete one', async () => {
    const node = leader();
    const add = (parts: Partial<typeof request>) =>
      call(quorumService.AddVoter, requests.addVoter, node, { ...request, ...parts });
    expect((await add({})).error).to.equal(null);
    expect(node.changes).to.deep.equal([
      { type: 'add', voter: { ...replica(4), endpoint: { host: 'host-4', port: 9291 } } },
    ]);
    for (const wrong of [{ directoryId: 'x' }, { host: '' }, { host: 'a@b' }, { port: 0 }, { nodeId: -1 }]) {
      expect((await add(wrong)).error?.name, JSON.stringify(wrong)).to.equal('INVALID_REQUEST');
    }
    expect(node.changes).to.have.length(1);
  });

  it('reject a second voter on a host', async () => {
    const node = leader();
    const add = async (hostId: string) => {
      node.image = imageOf({ brokers: [{ id: 1, hostId: 'a' }, { id: 2 }, { id: 3 }, { id: 4, hostId }] });
      return (await call(quorumService.AddVoter, requests.addVoter, node, request)).error;
    };
    expect((await add('a'))?.message).to.contain('host a, which already has voter 1');
    expect(node.changes).to.deep.equal([]);
    expect(await add('b')).to.equal(null);
  });

  it('return the current leader on NOT_CONTROLLER', async () => {
    const node = follower();
    node.outcome = failure('NOT_CONTROLLER');
    const { error } = await call(quorumService.AddVoter, requests.addVoter, node, request);
    expect(error?.controller).to.include({ leaderId: 1, host: 'host-1' });
  });

  it('look up the directory ID of the voter to remove after a read barrier', async () => {
    const node = leader();
    node.onBarrier = () => {
      node.quorum = quorumOf({ voterIds: [1, 2, 5], replicas });
      return undefined;
    };
    const remove = (nodeId: number, directoryId = '') =>
      call(quorumService.RemoveVoter, requests.removeVoter, node, { nodeId, directoryId });
    expect((await remove(5)).error).to.equal(null);
    expect(node.changes.at(-1)).to.deep.equal({ type: 'remove', replica: replica(5) });
    const { error } = await remove(3);
    expect(error).to.include({ name: 'INVALID_REQUEST' });
    expect(error?.message).to.contain('the voters are 1, 2, 5');
  });

  it('remove a replica by its directory ID without a read barrier', async () => {
    const node = leader();
    const gone = directory(3, 1);
    await call(quorumService.RemoveVoter, requests.removeVoter, node, { nodeId: 3, directoryId: gone });
    expect(node.barriers).to.equal(0);
    expect(node.changes).to.deep.equal([{ type: 'remove', replica: { nodeId: 3, directoryId: gone } }]);
  });

  it('transfer leadership to a given voter, including node 0, or to any voter', async () => {
    const node = leader();
    const transfer = (to: { nodeId?: number }) =>
      call(quorumService.TransferLeadership, requests.transferLeadership, node, to);
    await transfer({ nodeId: 0 });
    await transfer({});
    expect(node.transfers).to.deep.equal([0, undefined]);
    node.outcome = failure('REQUEST_TIMED_OUT');
    expect((await transfer({ nodeId: 2 })).error?.name).to.equal('REQUEST_TIMED_OUT');
  });
});

describe('DescribeCluster', () => {
  const scenario = {
    brokers: [{ id: 1 }, { id: 2, fenced: true }, { id: 4, leaving: true }],
    topics: {
      orders: [
        { replicas: [1, 2, 4], isr: [], leader: -1 },
        { replicas: [1, 2, 4], isr: [1], leader: 1 },
        { replicas: [1, 2, 4], isr: [1, 4], leader: 1 },
      ],
    },
  };
  const node = () => new ScenarioNode(imageOf(scenario), quorumOf({ voterIds: [1, 2, 3], replicas: [] }));

  it('lists brokers and voters with their roles and endpoints', async () => {
    const response = await call(clusterService.DescribeCluster, requests.describeCluster, node(), {});
    expect(response).to.deep.include({
      error: null,
      clusterId: 'cluster',
      controllerId: 1,
      topicCount: 1,
      partitionCount: 3,
      offlinePartitionCount: 1,
      underMinIsrPartitionCount: 1,
      underReplicatedPartitionCount: 3,
      features: [{ name: 'metadata.version', level: 1 }],
    });
    expect(response.nodes.map(({ id, roles, membership }) => [id, roles.length, membership])).to.deep.equal([
      [1, 2, 'QUORUM_MEMBERSHIP_VOTER'],
      [2, 2, 'QUORUM_MEMBERSHIP_VOTER'],
      [3, 1, 'QUORUM_MEMBERSHIP_VOTER'],
      [4, 1, 'QUORUM_MEMBERSHIP_OBSERVER'],
    ]);
    expect(response.nodes[1]).to.deep.include({ fenced: true, brokerEpoch: 102, rack: 'r2' });
    expect(response.nodes[2]).to.deep.include({
      roles: ['NODE_ROLE_CONTROLLER'],
      brokerEpoch: -1,
      endpoints: [{ name: 'PEER', host: 'host-3', port: 9291 }],
    });
    expect(response.nodes[3]).to.include({ inControlledShutdown: true });
    expect(response.nodes[3]?.endpoints).to.have.length(3);
  });

  it('returns local data with an error if the read barrier fails, and skips the barrier if stale data is allowed', async () => {
    const alone = node();
    alone.onBarrier = () => failure('REQUEST_TIMED_OUT');
    const response = await call(clusterService.DescribeCluster, requests.describeCluster, alone, {});
    expect(response.error?.name).to.equal('REQUEST_TIMED_OUT');
    expect(response.brokers).to.have.length(3);
    const stale = await call(clusterService.DescribeCluster, requests.describeCluster, alone, {
      allowStale: true,
    });
    expect(stale.error).to.equal(null);
    expect(alone.barriers).to.equal(1);
  });
});

describe('DescribeClusterHealth', () => {
  const send = (node: ScenarioNode, allowStale = false) =>
    call(clusterService.DescribeClusterHealth, requests.describeClusterHealth, node, { allowStale });

  it('is complete only on the leader', async () => {
    const response = await send(leader());
    expect(response).to.deep.include({
      error: null,
      healthy: true,
      complete: true,
      reasons: [],
      controllerId: 1,
    });
    expect((await send(follower())).error?.message, 'it is forwarded').to.contain(
      'the leader is unreachable',
    );
    expect(await send(follower(), true)).to.deep.include({ error: null, complete: false, nodeId: 2 });
  });

  it('is served by any node if there is no leader', async () => {
    const response = await send(lost());
    expect(response).to.deep.include({ error: null, healthy: false, complete: false, controllerId: -1 });
    expect(response.reasons.map(({ what, severity }) => [what, severity])).to.deep.equal([
      ['no-controller', 'HEALTH_SEVERITY_CRITICAL'],
    ]);
  });
});

describe('leader elections and partition reassignments', () => {
  it('elect leaders of all or of selected partitions, with a result for each', async () => {
    const node = follower();
    node.response = {
      partitions: [
        { topic: 'a', partition: 0, ok: true },
        { topic: 'a', partition: 1, ...failure('ELECTION_NOT_NEEDED') },
      ],
    };
    const partitions = [0, 1].map((partition) => ({ topic: 'a', partition }));
    const elect = (request: Parameters<typeof adminService.ElectLeaders.requestSerialize>[0]) =>
      call(adminService.ElectLeaders, requests.electLeaders, node, request);
    const { results } = await elect({ type: 'ELECTION_TYPE_PREFERRED', partitions });
    expect(results.map(({ partition, error }) => [partition, error?.name])).to.deep.equal([
      [0, undefined],
      [1, 'ELECTION_NOT_NEEDED'],
    ]);
    node.image = imageOf({
      brokers: [{ id: 1 }],
      topics: { a: [1, -1].map((id) => ({ replicas: [1], isr: [1], leader: id })) },
    });
    await elect({ type: 'ELECTION_TYPE_UNCLEAN' });
    expect(node.submitted).to.deep.equal([
      { type: 'electLeaders', election: 'preferred', partitions },
      { type: 'electLeaders', election: 'unclean', partitions: [{ topic: 'a', partition: 1 }] },
    ]);
    expect((await elect({})).error?.name).to.equal('INVALID_REQUEST');
    expect(node.submitted).to.have.length(2);
  });

  it('reassign partitions to other brokers, or cancel a reassignment', async () => {
    const node = follower();
    node.response = { partitions: [0, 1].map((partition) => ({ topic: 'a', partition, ok: true })) };
    const response = await call(adminService.ReassignPartitions, requests.reassignPartitions, node, {
      partitions: [
        { topic: 'a', partition: 0, brokerIds: [3, 1] },
        { topic: 'a', partition: 1 },
      ],
    });
    expect(response.results[0]).to.deep.include({ topic: 'a', partition: 0, error: null });
    expect(node.submitted).to.deep.equal([
      {
        type: 'reassignPartitions',
        partitions: [
          { topic: 'a', partition: 0, replicas: [3, 1] },
          { topic: 'a', partition: 1, replicas: undefined },
        ],
        allowReplicationFactorChange: true,
      },
    ]);
    node.response = failure('NOT_CONTROLLER');
    const rejected = await call(adminService.ReassignPartitions, requests.reassignPartitions, node, {
      partitions: [{ topic: 'a', partition: 0 }],
    });
    expect(rejected.error?.controller?.leaderId).to.equal(1);
  });

  it('list all or selected ongoing reassignments', async () => {
    const moving = { replicas: [1, 2, 3], isr: [1, 2], leader: 1, adding: [3], removing: [1] };
    const still = { replicas: [1, 2], isr: [1, 2], leader: 1 };
    const image = imageOf({ ...three, topics: { b: [still, moving], a: [moving] } });
    const node = new ScenarioNode(image, quorumOf({ voterIds: [1, 2, 3] }));
    const list = (request: Parameters<typeof adminService.ListPartitionReassignments.requestSerialize>[0]) =>
      call(adminService.ListPartitionReassignments, requests.listPartitionReassignments, node, request);
    const all = await list({});
    expect(all.reassignments.map(({ topic, partition }) => `${topic}-${partition}`)).to.deep.equal([
      'a-0',
      'b-1',
    ]);
    expect(all.reassignments[0]).to.deep.include({
      replicas: [1, 2, 3],
      addingReplicas: [3],
      removingReplicas: [1],
    });
    const named = [
      { topic: 'b', partition: 1 },
      { topic: 'b', partition: 0 },
      { topic: 'none', partition: 0 },
    ];
    expect((await list({ partitions: named })).reassignments).to.have.length(1);
    node.onBarrier = () => failure('REQUEST_TIMED_OUT');
    expect((await list({})).error?.name).to.equal('REQUEST_TIMED_OUT');
    expect((await list({ allowStale: true })).reassignments).to.have.length(2);
  });
});

describe('DescribeConfigs', () => {
  it('returns changes that were acknowledged before, or an error for each resource', async () => {
    const scenario = (value: string) =>
      imageOf({
        ...three,
        topics: { a: [{ replicas: [1], isr: [1], leader: 1 }] },
        configs: { a: { 'retention.ms': value } },
      });
    const node = new ScenarioNode(scenario('1000'), quorumOf({ voterIds: [1, 2, 3] }));
    node.onBarrier = () => {
      node.image = scenario('2000');
      return undefined;
    };
    const resources = [{ type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: 'a' }] as const;
    const describe = (allowStale = false) =>
      call(adminService.DescribeConfigs, requests.describeConfigs, node, {
        resources: [...resources],
        keys: ['retention.ms'],
        allowStale,
      });
    expect((await describe()).results[0]?.entries[0]?.value).to.equal('2000');
    node.onBarrier = () => failure('NOT_CONTROLLER');
    const { results } = await describe();
    expect(results.map(({ resource, error }) => [resource?.name, error?.name])).to.deep.equal([
      ['a', 'NOT_CONTROLLER'],
    ]);
    expect((await describe(true)).results[0]?.error).to.equal(null);
  });
});

describe('DescribeProducers', () => {
  it('returns an error for each partition on a node without the broker role', async () => {
    const request = { partitions: [{ topic: 'orders', partition: 0 }] };
    const { results } = await call(
      adminService.DescribeProducers,
      requests.describeProducers,
      leader(),
      request,
    );
    expect(results.map(({ error }) => error?.name)).to.deep.equal(['NOT_LEADER_OR_FOLLOWER']);
  });
});
