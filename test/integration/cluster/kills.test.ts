// Three nodes, each both broker and controller, with default timeouts and continuous writes. A killed broker is fenced long before its
// session expires, because its host refuses connections, and a frozen one because it does not respond to other nodes.
import { expect } from 'chai';
import { Producer, type Admin } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { eventually } from '../../eventually.ts';
import { Cluster, figures, type ClusterNode } from '../cluster.ts';

const KILLS = 2;
const PARTITIONS = 3;
const TOPIC = 'orders';
const REJECTED = 'a broker sends no heartbeats and refuses connections: fencing it';
const ACTIVE = 'this node is the active controller';
const SESSION_MS = 9_000;

interface Acknowledged {
  readonly sentMs: number;
  readonly atMs: number;
}

/** Writes records to each partition, one at a time, with acks=all. */
class Writers {
  readonly #producer: Producer;
  readonly #last: Acknowledged[] = [];
  readonly #running: Promise<void>[];
  #isClosed = false;

  constructor(brokers: readonly string[]) {
    this.#producer = new Producer({ brokers, config: { acks: 'all', 'linger.ms': 0 } });
    this.#running = Array.from({ length: PARTITIONS }, (_, partition) => this.#write(partition));
  }

  /** Returns when a record that was sent after `sinceMs` was acknowledged. */
  async next(partition: number, sinceMs: number): Promise<number> {
    return eventually(`a write to partition ${partition}`, () => {
      const last = this.#last[partition];
      return last !== undefined && last.sentMs >= sinceMs ? last.atMs : undefined;
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#producer.close({ timeoutMs: 0 });
    await Promise.all(this.#running);
  }

  async #write(partition: number): Promise<void> {
    for (;;) {
      const sentMs = Date.now();
      try {
        await this.#producer.send({ topic: TOPIC, partition, value: `${sentMs}` });
      } catch (error) {
        if (this.#isClosed && error instanceof TidemarkError) return;
        throw error;
      }
      this.#last[partition] = { sentMs, atMs: Date.now() };
    }
  }
}

describe('failover of a broker with default timeouts', () => {
  let cluster: Cluster;
  let admin: Admin;
  let writers: Writers;

  before(async () => {
    cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] });
    admin = cluster.admin();
    await admin.createTopics([
      {
        name: TOPIC,
        // Each node is the preferred leader of one partition.
        assignments: [
          [1, 2, 3],
          [2, 3, 1],
          [3, 1, 2],
        ],
        configs: { 'min.insync.replicas': '2' },
      },
    ]);
    writers = new Writers(cluster.addresses());
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await writers.close();
    await cluster.dispose();
  });

  const leaders = async (): Promise<readonly number[]> => {
    const [described] = await admin.describeTopics([TOPIC]);
    return described!.partitions.map(({ leaderId }) => leaderId);
  };

  /** Waits until all replicas are in sync and each node leads one partition again. */
  const whole = async (): Promise<void> => {
    await eventually('three replicas in sync', async () => {
      const [described] = await admin.describeTopics([TOPIC]);
      return described!.partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === 3) || undefined;
    });
    await admin.electLeaders('preferred');
    await eventually('each node leads', async () => new Set(await leaders()).size === 3 || undefined);
  };

  const isFenced = async (node: ClusterNode): Promise<boolean> => {
    const { brokers } = await admin.describeCluster();
    return brokers.find(({ id }) => id === node.id)?.fenced === true;
  };

  /** Kills the node. Returns how long the partitions that it led rejected writes, and how long its restart took. */
  async function kill(victim: ClusterNode): Promise<{ readonly gapMs: number; readonly backMs: number }> {
    const led = [...(await leaders()).entries()].filter(([, leader]) => leader === victim.id);
    expect(led, 'leads at least one partition').to.have.length.above(0);
    const killedMs = Date.now();
    await victim.server.kill();
    const deadMs = Date.now();
    const written = await Promise.all(led.map(([partition]) => writers.next(partition, deadMs)));
    const gapMs = Math.max(...written) - killedMs;
    const startedMs = Date.now();
    await victim.start();
    await eventually('unfenced', async () => !(await isFenced(victim)) || undefined);
    const backMs = Date.now() - startedMs;
    const reported = cluster.nodes.flatMap(({ id, server }) =>
      server.log.flatMap(({ msg, time }) =>
        Date.parse(time) >= killedMs && (msg === REJECTED || msg === ACTIVE)
          ? [`${id}:${msg === REJECTED ? 'fences' : 'active'}+${Date.parse(time) - killedMs}`]
          : [],
      ),
    );
    process.stdout.write(`      gap ${gapMs} back ${backMs} ${reported.join(' ')}\n`);
    return { gapMs, backMs };
  }

  for (const who of ['another node', 'the active controller'] as const) {
    it(`takes less than 6 s after a kill of ${who}`, async () => {
      const gapsMs: number[] = [];
      const backMs: number[] = [];
      for (let round = 0; round < KILLS; round++) {
        await whole();
        const active = await cluster.leader();
        const victim = who === 'another node' ? cluster.nodes.find((node) => node !== active)! : active;
        const taken = await kill(victim);
        gapsMs.push(taken.gapMs);
        backMs.push(taken.backMs);
      }
      process.stdout.write(`      ${figures(`kill of ${who} to next write`, gapsMs)}\n`);
      process.stdout.write(`      ${figures('start to unfenced', backMs)}\n`);
      expect(Math.max(...gapsMs)).to.be.below(6_000);
    });
  }

  it('does not delay a broker that restarts immediately', async function () {
    // On a busy machine, a single start can take longer.
    this.retries(2);
    await whole();
    const active = await cluster.leader();
    const victim = cluster.nodes.find((node) => node !== active)!;
    await victim.server.kill();
    const startedMs = Date.now();
    // The node is ready after it has registered. The session of its previous incarnation must not delay this.
    await victim.start();
    const backMs = Date.now() - startedMs;
    process.stdout.write(`      start to ready: ${backMs} ms\n`);
    expect(backMs).to.be.below(6_000);
  });

  it('fences a frozen broker before its session expires', async () => {
    await whole();
    const active = await cluster.leader();
    const frozen = cluster.nodes.find((node) => node !== active)!;
    frozen.server.freeze();
    const frozenMs = Date.now();
    try {
      await eventually('the frozen broker fenced', async () => (await isFenced(frozen)) || undefined);
      const fencedMs = Date.now() - frozenMs;
      process.stdout.write(`      freeze to fenced: ${fencedMs} ms\n`);
      // The last heartbeat was at most two seconds before the freeze.
      expect(fencedMs).to.be.below(SESSION_MS - 2_500);
    } finally {
      frozen.server.resume();
    }
    const reported = cluster.nodes.flatMap(({ server }) =>
      server.log.filter(({ msg, time }) => msg === REJECTED && Date.parse(time) >= frozenMs),
    );
    expect(reported).to.deep.equal([]);
  });
});
