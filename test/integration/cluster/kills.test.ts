// Three nodes, each both broker and controller, with continuous writes. Sessions outlast the tests: a killed
// broker is fenced because its host refuses connections, and a frozen one because it does not respond to
// other nodes. `packages/engine/quorum/test` checks the times on a simulated clock.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { eventually, until } from '../../eventually.ts';
import { Cluster, figures, ONLY_KILLS_FAIL_OVER, type ClusterNode } from '../cluster.ts';

const KILLS = 2;
const PARTITIONS = 3;
const TOPIC = 'orders';
const REJECTED = 'a broker sends no heartbeats and refuses connections: fencing it';
const ACTIVE = 'this node is the active controller';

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

describe('failover of a killed broker @extended', () => {
  let cluster: Cluster;
  let admin: Admin;
  let writers: Writers;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
    admin = cluster.admin();
    await admin.topics.createMany([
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
    const [described] = await admin.topics.describeMany([TOPIC]);
    return described!.partitions.map(({ leaderId }) => leaderId);
  };

  /** Waits until all replicas are in sync and each node leads one partition again. */
  const whole = async (): Promise<void> => {
    await eventually('three replicas in sync', async () => {
      const [described] = await admin.topics.describeMany([TOPIC]);
      return described!.partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === 3) || undefined;
    });
    await admin.cluster.electLeaders('preferred');
    await eventually('each node leads', async () => new Set(await leaders()).size === 3 || undefined);
  };

  const isFenced = async (node: ClusterNode): Promise<boolean> => {
    const { brokers } = await admin.cluster.describe();
    return brokers.find(({ id }) => id === node.id)?.fenced === true;
  };

  /**
   * Kills the node. Returns how long the partitions that it led rejected writes, and how long its restart
   * took.
   */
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
    it(`lets writes continue after a kill of ${who}`, async () => {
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
    });
  }

  it('lets a broker restart before the session of its previous process expires', async () => {
    await whole();
    const active = await cluster.leader();
    const victim = cluster.nodes.find((node) => node !== active)!;
    await victim.server.kill();
    const startedMs = Date.now();
    // The node is ready after it has registered.
    await victim.start();
    const backMs = Date.now() - startedMs;
    process.stdout.write(`      start to ready: ${backMs} ms\n`);
  });
});

describe('failover of a frozen broker @extended', () => {
  it('does not wait for its session to expire', async () => {
    const settings = { ...ONLY_KILLS_FAIL_OVER, 'broker.unreachable.timeout.ms': '1200' };
    const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings });
    try {
      const active = await cluster.leader();
      const frozen = cluster.nodes.find((node) => node !== active)!;
      frozen.server.freeze();
      await until(async () =>
        (await active.cluster()).brokers.some(({ id, fenced }) => id === frozen.id && fenced),
      );
      frozen.server.resume();
      expect(active.logged(REJECTED)).to.deep.equal([]);
    } finally {
      await cluster.dispose();
    }
  });
});
