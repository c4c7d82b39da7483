// Three nodes, each both broker and controller, with default timeouts. The active controller is killed
// repeatedly, and frozen once, while topics are created through all nodes. Every acknowledged topic must
// exist exactly once on all nodes.
import { expect } from 'chai';
import { adminService, clusterService, quorumService } from '@tidemark/grpc';
import { eventually } from '../../eventually.ts';
import { Cluster, figures, type ClusterNode } from '../cluster.ts';

const KILLS = 10;
const TOPICS_A_KILL = 18;
const TOPICS_WHILE_FROZEN = 20;
/** Each restart of a node recovers all partitions, which is most of the cost of this test. */
const PARTITIONS = 2;
/** Timeout for a request, from the client's side. */
const PATIENCE_MS = 4_000;
const ACTIVE = 'this node is the active controller';
const NOT_ACTIVE = 'this node is no longer the active controller';

interface Acknowledged {
  readonly name: string;
  readonly topicId: string;
}

/** Creates topics, each through two nodes at the same time, and retries until it succeeds. */
class Creator {
  readonly names: string[] = [];
  readonly acknowledged: Acknowledged[] = [];
  readonly #cluster: Cluster;
  #turn = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Resolves when all topics exist, regardless of which request created them. */
  async create(prefix: string, count: number): Promise<void> {
    const names = Array.from({ length: count }, (_, at) => `${prefix}-${at}`);
    this.names.push(...names);
    await Promise.all(names.flatMap((name) => [this.insist(name), this.insist(name)]));
  }

  async insist(name: string): Promise<void> {
    const { nodes } = this.#cluster;
    await eventually(`topic ${name}`, async () => {
      this.#turn += 1;
      return this.send(nodes[this.#turn % nodes.length]!, name);
    });
  }

  /** Returns undefined if the outcome is unknown. */
  async send(node: ClusterNode, name: string): Promise<'created' | 'exists' | undefined> {
    const topic = { name, partitionCount: PARTITIONS, replicationFactor: 3 };
    const request = { topics: [topic], timeoutMs: PATIENCE_MS };
    const { results } = await node.call(adminService.CreateTopics, request, PATIENCE_MS + 1_000);
    const { error, topicId } = results[0]!;
    if (error === null) {
      this.acknowledged.push({ name, topicId });
      return 'created';
    }
    if (error.name === 'TOPIC_ALREADY_EXISTS') return 'exists';
    if (error.retriable) return undefined;
    throw new Error(`${name}: ${error.name}: ${error.message}`);
  }
}

describe('failover of the active controller @extended', () => {
  let cluster: Cluster;
  let creator: Creator;
  const failoverMs: number[] = [];
  /** Restarts in progress. */
  const coming = new Map<ClusterNode, Promise<void>>();

  before(async () => {
    cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] });
    creator = new Creator(cluster);
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  /** Waits for another active controller after `sinceMs`, and records how long this took. */
  const successor = (lost: ClusterNode, sinceMs: number): Promise<ClusterNode> =>
    eventually('another active controller', () => {
      for (const node of cluster.nodes) {
        const line = node.logged(ACTIVE).findLast(({ time }) => Date.parse(time) >= sinceMs);
        if (node === lost || line === undefined) continue;
        failoverMs.push(Date.parse(line.time) - sinceMs);
        return node;
      }
      return undefined;
    });

  /** Waits until all voters keep up, so that a majority remains after the next kill. */
  const whole = async (): Promise<void> => {
    await eventually('three voters that keep up', async () => {
      const { voters, logEndOffset } = await cluster.quorum();
      const follow = voters.filter(
        ({ lastContactMs, matchOffset }) =>
          lastContactMs >= 0 && lastContactMs < 500 && logEndOffset - matchOffset < 100,
      );
      return follow.length === 3 ? follow : undefined;
    });
  };

  it('keeps creating topics across ten kill -9 of the active controller', async () => {
    for (let round = 0; round < KILLS; round++) {
      const leader = await cluster.leader();
      const before = creator.acknowledged.length;
      const creating = creator.create(`round-${round}`, TOPICS_A_KILL);
      await eventually('a first acknowledgement', () => creator.acknowledged.length > before || undefined);
      const atMs = Date.now();
      // The node may not have finished its previous restart as a broker. The kill interrupts it.
      const interrupted = coming.get(leader)?.catch(() => undefined);
      await leader.server.kill();
      await interrupted;
      await successor(leader, atMs);
      coming.set(leader, leader.supervise());
      await Promise.all([creating, whole()]);
    }
    await Promise.all(coming.values());
    coming.clear();
    process.stdout.write(`      ${figures('kill to next active controller', failoverMs)}\n`);
    expect(failoverMs).to.have.length(KILLS);
  });

  it('makes a frozen leader step down when it resumes, without stale responses', async () => {
    const frozen = await cluster.leader();
    const old = frozen.logged(NOT_ACTIVE).length;
    failoverMs.length = 0;
    const frozenMs = Date.now();
    frozen.server.freeze();
    const next = await successor(frozen, frozenMs);
    await creator.create('frozen', TOPICS_WHILE_FROZEN);
    // Longer than a broker session (9 s) and all quorum timeouts.
    await eventually('the frozen broker fenced', async () => {
      const { brokers } = await next.cluster();
      return brokers.find(({ id }) => id === frozen.id)?.fenced === true ? true : undefined;
    });
    // Send the requests while the node is frozen, so that it reads them before it receives messages from
    // other nodes.
    const known = new Set(creator.acknowledged.map(({ name }) => name)).size;
    const [quorum, described, created] = [
      frozen.call(quorumService.DescribeQuorum, {}),
      frozen.call(clusterService.DescribeCluster, {}),
      creator.send(frozen, 'asked-of-the-frozen').catch(() => undefined),
    ];
    creator.names.push('asked-of-the-frozen');
    const resumedMs = Date.now();
    frozen.server.resume();
    expect((await quorum).error?.name).to.equal('NOT_CONTROLLER');
    const { error, topicCount } = await described;
    if (error === null) expect(topicCount).to.be.at.least(known);
    if ((await created) === undefined) await creator.insist('asked-of-the-frozen');
    const stepped = await eventually('the frozen leader has stepped down', () =>
      frozen.logged(NOT_ACTIVE).at(old),
    );
    const steppedMs = Date.parse(stepped.time) - resumedMs;
    process.stdout.write(
      `      frozen for ${resumedMs - frozenMs} ms; the next active controller after ${failoverMs[0]!} ms; the old one stepped down ${steppedMs} ms after it awoke\n`,
    );
  });

  it('preserves every acknowledged topic once on every node, with its original ID', async () => {
    const { commitOffset } = await cluster.quorum();
    const listed = await Promise.all(
      cluster.nodes.map((node) =>
        eventually(`all metadata on node ${node.id}`, async () => {
          if ((await node.quorum()).appliedOffset < commitOffset) return undefined;
          return (await node.call(clusterService.GetMetadata, { allTopics: true })).topics;
        }),
      ),
    );
    const names = creator.acknowledged.map(({ name }) => name);
    expect(new Set(names).size, 'acknowledged twice').to.equal(names.length);
    for (const topics of listed) {
      const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
      expect(ids.size).to.equal(topics.length);
      expect([...ids.keys()].sort()).to.deep.equal([...creator.names].sort());
      expect(new Set(ids.values()).size).to.equal(topics.length);
      for (const { partitions } of topics) expect(partitions).to.have.length(PARTITIONS);
      for (const { name, topicId } of creator.acknowledged) expect(ids.get(name), name).to.equal(topicId);
    }
    const [first, ...others] = listed.map((topics) =>
      topics.map(({ name, topicId }) => `${name} ${topicId}`).sort(),
    );
    for (const other of others) expect(other).to.deep.equal(first);
    process.stdout.write(
      `      ${names.length} of ${creator.names.length} topics acknowledged to one of two who asked\n`,
    );
  });
});
