// Tests the admin client against nodes with scripted responses: redirects to the controller, which requests
// are retried, and how responses are converted.
import { Server, ServerCredentials, status, type UntypedServiceImplementation } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import { errorTable, type ErrorName } from '@tidemark/core';
import { adminService, clusterService, quorumService } from '@tidemark/grpc';
import { TestClock, quiet, seededRandom, until } from '../fakes/test-clock.ts';
import { rejection } from '../fixture.ts';

/** A node's response, sent at once or later. A number is a gRPC status. */
type Response = (request: Record<string, unknown>) => object | number | Promise<object>;

class FakeNode {
  readonly server = new Server();
  /** `Method` of each call, in order. */
  readonly calls: string[] = [];
  responses: Record<string, Response> = {};
  port = 0;

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** All calls except the reads that check whether the node is reachable. */
  get requested(): string[] {
    return this.calls.filter((name) => name !== 'DescribeCluster');
  }

  async start(): Promise<this> {
    for (const service of [adminService, clusterService, quorumService]) {
      const implementation: UntypedServiceImplementation = {};
      for (const name of Object.keys(service)) {
        implementation[name] = (
          call: { request: Record<string, unknown> },
          callback: (error: object | null, response?: object) => void,
        ) => {
          this.calls.push(name);
          const response = (this.responses[name] ?? (() => ({})))(call.request);
          if (typeof response === 'number') callback({ code: response, details: 'refused' });
          else void Promise.resolve(response).then((later) => callback(null, later));
        };
      }
      // A client that waits for a response also watches the list of brokers.
      implementation['WatchMetadata'] = () => undefined;
      this.server.addService(service, implementation);
    }
    this.port = await new Promise((resolve, reject) => {
      this.server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, port) =>
        error === null ? resolve(port) : reject(error),
      );
    });
    return this;
  }

  hint(leaderId: number) {
    return { leaderId, host: '127.0.0.1', port: this.port };
  }
}

const detail = (name: ErrorName, rest: object = {}) => ({
  name,
  code: errorTable[name].code,
  message: errorTable[name].message,
  retriable: errorTable[name].retriable,
  ...rest,
});

describe('admin requests to the controller', () => {
  let one: FakeNode;
  let two: FakeNode;
  let admin: Admin;
  let clock: TestClock;

  beforeEach(async () => {
    one = await new FakeNode().start();
    two = await new FakeNode().start();
    clock = new TestClock();
    // Only node 1 is known at first.
    admin = new Admin({ brokers: [one.address], clock, random: seededRandom() });
  });
  afterEach(async () => {
    await admin.close();
    one.server.forceShutdown();
    two.server.forceShutdown();
  });

  const elsewhere: Response = () => ({ error: detail('NOT_CONTROLLER', { controller: two.hint(2) }) });

  it('follow the redirect of a node, for reads and changes', async () => {
    one.responses = { DescribeQuorum: elsewhere, AddVoter: elsewhere };
    two.responses = { DescribeQuorum: () => ({ nodeId: 2, leaderId: 2, role: 'QUORUM_ROLE_LEADER' }) };
    expect(await admin.cluster.describeQuorum()).to.include({ nodeId: 2, role: 'leader' });
    const voter = { nodeId: 4, directoryId: 'd', host: 'h', port: 1 };
    let sent: object = {};
    two.responses['AddVoter'] = (request) => ((sent = request), {});
    await admin.cluster.addVoter(voter);
    expect(one.requested).to.deep.equal(['DescribeQuorum', 'AddVoter']);
    expect(two.requested).to.deep.equal(['DescribeQuorum', 'AddVoter']);
    expect(sent).to.include(voter);
  });

  it('follow the redirect of failed items, unless some items succeeded', async () => {
    const moved = { topic: 'a', partition: 0, error: detail('NOT_CONTROLLER', { controller: two.hint(2) }) };
    one.responses['ElectLeaders'] = () => ({ results: [moved, moved] });
    two.responses['ElectLeaders'] = () => ({ results: [{ topic: 'a', partition: 0 }] });
    expect(await admin.cluster.electLeaders('preferred')).to.deep.equal([
      { topic: 'a', partition: 0, error: undefined },
    ]);
    one.responses['ElectLeaders'] = () => ({ results: [{ topic: 'a', partition: 1 }, moved] });
    const half = await admin.cluster.electLeaders('preferred');
    expect(half.map(({ error }) => error?.error)).to.deep.equal([undefined, 'NOT_CONTROLLER']);
    expect(two.requested).to.have.length(1);
  });

  it('read from another node if one does not respond', async () => {
    const both = new Admin({ brokers: [one.address, two.address], clock, random: seededRandom() });
    one.responses['DescribeQuorum'] = () => new Promise(() => undefined);
    two.responses['DescribeQuorum'] = () => ({ nodeId: 2 });
    const read = both.cluster.describeQuorum();
    await until(() => one.requested.length === 1);
    clock.advance(1500);
    expect((await read).nodeId).to.equal(2);
    // The unresponsive node is queried last for a while.
    for (let reads = 0; reads < 3; reads++) expect((await both.cluster.describeQuorum()).nodeId).to.equal(2);
    expect(one.requested).to.have.length(1);
    await both.close();
  });

  it('wait for a slow controller if other nodes redirect to it', async () => {
    const both = new Admin({ brokers: [one.address, two.address], clock, random: seededRandom() });
    let respond: (later: object) => void = () => undefined;
    one.responses['DescribeQuorum'] = () => new Promise((resolve) => (respond = resolve));
    two.responses['DescribeQuorum'] = () => ({
      error: detail('NOT_CONTROLLER', { controller: one.hint(1) }),
    });
    const read = both.cluster.describeQuorum();
    await until(() => one.requested.length === 1);
    clock.advance(1500);
    await until(() => two.requested.length === 1);
    await quiet();
    respond({ nodeId: 1 });
    expect((await read).nodeId).to.equal(1);
    expect([one.requested, two.requested]).to.deep.equal([['DescribeQuorum'], ['DescribeQuorum']]);
    await both.close();
  });

  it('retry until a leader is elected', async () => {
    let tries = 0;
    one.responses['TransferLeadership'] = () =>
      ++tries < 4 ? { error: detail('NOT_CONTROLLER'), leaderId: -1 } : { leaderId: 3 };
    expect(await admin.cluster.transferLeadership(3)).to.equal(3);
    expect(tries).to.equal(4);
  });

  it('back off if two nodes redirect to each other', async () => {
    one.responses['DescribeQuorum'] = elsewhere;
    two.responses['DescribeQuorum'] = () => ({
      error: detail('NOT_CONTROLLER', { controller: one.hint(1) }),
    });
    const startedMs = clock.monotonicMs();
    const error = await rejection(admin.cluster.describeQuorum({ timeoutMs: 10_000 }));
    expect(error.error).to.equal('NOT_CONTROLLER');
    const calls = one.requested.length + two.requested.length;
    // The backoff grows to a maximum of one second.
    expect(calls).to.be.above(4).and.below(40);
    expect(clock.monotonicMs() - startedMs).to.be.above(8_000);
  });

  it('return to the known nodes if the controller they were sent to is unreachable', async () => {
    const gone = { leaderId: 9, host: '127.0.0.1', port: 1 };
    let tries = 0;
    one.responses['RemoveVoter'] = () =>
      ++tries === 1 ? { error: detail('NOT_CONTROLLER', { controller: gone }) } : {};
    await admin.cluster.removeVoter({ nodeId: 3 });
    expect(tries).to.equal(2);
  });

  it('fail in time without a controller, and do not retry with too little time left', async () => {
    const config = { 'request.timeout.ms': 30_000, 'default.api.timeout.ms': 30_000 };
    const patient = new Admin({ brokers: [one.address], clock, random: seededRandom(), config });
    one.responses['RemoveVoter'] = ({ timeoutMs }) => {
      // No leader is elected while the node may wait.
      clock.advance(Number(timeoutMs));
      return { error: detail('NOT_CONTROLLER') };
    };
    expect((await rejection(patient.cluster.removeVoter({ nodeId: 3 }))).error).to.equal('NOT_CONTROLLER');
    expect(one.requested).to.deep.equal(['RemoveVoter']);
    await patient.close();
  });

  it('are not retried if a change may have been applied', async () => {
    one.responses['RemoveVoter'] = () => status.UNAVAILABLE;
    expect((await rejection(admin.cluster.removeVoter({ nodeId: 3 }))).error).to.equal('NETWORK_EXCEPTION');
    one.responses['RemoveVoter'] = () => ({ error: detail('REQUEST_TIMED_OUT') });
    expect((await rejection(admin.cluster.removeVoter({ nodeId: 3 }))).error).to.equal('REQUEST_TIMED_OUT');
    expect(one.requested).to.deep.equal(['RemoveVoter', 'RemoveVoter']);
  });
});

describe('admin requests to an unhealthy cluster', () => {
  let node: FakeNode;
  let admin: Admin;

  beforeEach(async () => {
    node = await new FakeNode().start();
    admin = new Admin({ brokers: [node.address], clock: new TestClock(), random: seededRandom() });
  });
  afterEach(async () => {
    await admin.close();
    node.server.forceShutdown();
  });

  it('describe the cluster from one node without a quorum, and mark the result as stale', async () => {
    node.responses['DescribeCluster'] = () => ({
      error: detail('REQUEST_TIMED_OUT'),
      clusterId: 'c',
      controllerId: -1,
      nodes: [
        {
          id: 1,
          roles: ['NODE_ROLE_BROKER', 'NODE_ROLE_CONTROLLER'],
          membership: 'QUORUM_MEMBERSHIP_VOTER',
        },
      ],
    });
    const cluster = await admin.cluster.describe({ timeoutMs: 10_000 });
    expect(cluster.stale?.error).to.equal('REQUEST_TIMED_OUT');
    expect(cluster.nodes[0]).to.deep.include({ roles: ['broker', 'controller'], membership: 'voter' });
  });

  it('keep the response of one node if the others are down @extended', async () => {
    node.responses['DescribeCluster'] = () => ({ error: detail('NOT_CONTROLLER'), clusterId: 'c' });
    node.responses['CreateTopics'] = () => ({ results: [{ name: 't', error: detail('NOT_CONTROLLER') }] });
    // Port 1 is reserved, so nothing listens there. The other node's response must win in either order.
    for (const brokers of [
      [node.address, '127.0.0.1:1'],
      ['127.0.0.1:1', node.address],
    ]) {
      const both = new Admin({ brokers, clock: new TestClock(), random: seededRandom() });
      const cluster = await both.cluster.describe({ timeoutMs: 10_000 });
      expect(cluster).to.deep.include({ clusterId: 'c' });
      expect(cluster.stale?.error).to.equal('NOT_CONTROLLER');
      expect((await both.topics.createMany([{ name: 't' }]))[0]!.error?.error).to.equal('NOT_CONTROLLER');
      await both.close();
    }
  });

  it('get the health from another node if the controller does not respond, and report that as critical', async () => {
    const gone = { leaderId: 9, host: '127.0.0.1', port: 1 };
    const fenced = {
      severity: 'HEALTH_SEVERITY_WARNING',
      what: 'unavailable-nodes',
      detail: 'd',
      remedy: 'r',
    };
    node.responses['DescribeClusterHealth'] = ({ allowStale }) =>
      allowStale === true
        ? { healthy: false, reasons: [fenced], nodeId: 1, controllerId: 9 }
        : { error: detail('NOT_CONTROLLER', { controller: gone }) };
    const health = await admin.cluster.health({ timeoutMs: 10_000 });
    expect(health.healthy).to.equal(false);
    expect(health.reasons.map(({ what, severity }) => `${severity} ${what}`)).to.deep.equal([
      'critical controller-unreachable',
      'warning unavailable-nodes',
    ]);
  });

  it('retry listTopics until a broker has caught up with minMetadataOffset', async () => {
    const offsets = [4, 6, 9];
    node.responses['GetMetadata'] = () => {
      const metadataOffset = offsets.shift()!;
      return { metadataOffset, topics: [{ name: `at-${metadataOffset}` }] };
    };
    expect((await admin.topics.list({ minMetadataOffset: 6 })).map(({ name }) => name)).to.deep.equal([
      'at-6',
    ]);
  });

  it('fail if no node responds', async () => {
    node.responses['DescribeClusterHealth'] = () => status.UNAVAILABLE;
    const error = await rejection(admin.cluster.health({ timeoutMs: 10_000 }));
    // The last attempt may have had no time left.
    expect(error.error).to.be.oneOf(['NETWORK_EXCEPTION', 'REQUEST_TIMED_OUT']);
    expect(node.requested.length).to.be.above(4);
  });

  it('distinguish reassignments from cancellations, and reject an empty broker list', async () => {
    let sent: unknown;
    node.responses['ReassignPartitions'] = ({ partitions }) => ((sent = partitions), {});
    await admin.cluster.reassignPartitions([
      { topic: 'a', partition: 0, brokerIds: [3, 1] },
      { topic: 'a', partition: 1, brokerIds: null },
    ]);
    expect(sent).to.deep.equal([
      { topic: 'a', partition: 0, brokerIds: [3, 1] },
      { topic: 'a', partition: 1, brokerIds: [] },
    ]);
    const nowhere = admin.cluster.reassignPartitions([{ topic: 'a', partition: 0, brokerIds: [] }]);
    expect((await rejection(nowhere)).error).to.equal('INVALID_REPLICA_ASSIGNMENT');
    node.responses['ListPartitionReassignments'] = () => ({
      reassignments: [{ topic: 'a', partition: 0, topicId: 'i', replicas: [1, 3], addingReplicas: [3] }],
    });
    expect((await admin.cluster.listPartitionReassignments())[0]).to.deep.include({
      addingReplicas: [3],
      removingReplicas: [],
    });
  });
});
