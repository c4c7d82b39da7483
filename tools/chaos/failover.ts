// Failover trials. The leader of a partition is killed with SIGKILL or frozen with SIGSTOP, while a producer
// with the profile's settings writes to the partition and a consumer reads it. A trial measures the time
// until the next write is acknowledged and until it is read. Between trials the broker returns, gets in sync
// and leads again.
import { loadavg } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { SimPrng } from '@tidemark/simulation';
import { eventually } from '../../test/eventually.ts';
import { Cluster, type ClusterNode } from '../../test/integration/cluster.ts';
import { fullIsr } from './in-sync.ts';
import type { Profile } from './profile.ts';

export interface FailoverOptions {
  readonly trials: number;
  readonly profile: Profile;
  readonly seed: number;
  /** Use SIGSTOP instead of SIGKILL. */
  readonly freeze: boolean;
  readonly say: (line: string) => void;
}

export interface FailoverTrial {
  /** From the signal to the acknowledgement of the first record sent after it. */
  readonly pauseMs: number;
  /** From the signal until a consumer receives the first record sent after it. */
  readonly readMs: number;
  readonly leaderWasController: boolean;
}

const TOPIC = 'failover';
const NODES = 3;
const SEND_EVERY_MS = 10;
const BACK_MS = 60_000;
const TIMEOUT_MS = 60_000;

/** Sends small batches to one partition continuously, and tracks their acknowledgements. */
class SteadySender {
  /** When the newest acknowledged record was sent. */
  newestSentMs = -1;
  readonly #producer: Producer<string, string>;
  readonly #timer: NodeJS.Timeout;
  #failure: unknown;
  #onAck: (() => void) | undefined;

  constructor(brokers: readonly string[], partition: number, config: Profile['clientConfig']) {
    this.#producer = new Producer({ brokers, config });
    let count = 0;
    this.#timer = setInterval(() => {
      const sentMs = performance.now();
      this.#producer.send({ topic: TOPIC, partition, value: `record ${count++} ${sentMs}` }).then(
        () => {
          this.newestSentMs = Math.max(this.newestSentMs, sentMs);
          this.#onAck?.();
        },
        (error: unknown) => (this.#failure ??= error),
      );
    }, SEND_EVERY_MS);
  }

  /** Returns when the first record sent after `sinceMs` is acknowledged. */
  async acknowledgedAfter(sinceMs: number): Promise<number> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (this.newestSentMs < sinceMs) {
      if (this.#failure !== undefined) throw this.#failure as Error;
      if (performance.now() > deadline) throw new Error(`nothing acknowledged within ${TIMEOUT_MS} ms`);
      const acknowledged = new Promise<void>((resolve) => (this.#onAck = resolve));
      await Promise.race([acknowledged, pause(1_000)]);
    }
    return performance.now();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#producer.close();
    if (this.#failure !== undefined) throw this.#failure as Error;
  }
}

/** Reads a partition from its current end, and tracks when the newest received record was sent. */
class SteadyReader {
  readonly #consumer: Consumer<Uint8Array, string>;
  readonly #isDone: Promise<void>;
  #newestSentMs = -1;
  #isClosing = false;

  constructor(brokers: readonly string[], partition: number, config: Profile['clientConfig']) {
    this.#consumer = new Consumer({ brokers, config, valueDeserializer: stringDeserializer });
    this.#consumer.assign([{ topic: TOPIC, partition, position: 'end' }]);
    this.#isDone = this.#read();
    this.#isDone.catch(() => undefined);
  }

  /** Returns when the first record sent after `sinceMs` is received. */
  async readAfter(sinceMs: number): Promise<number> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (this.#newestSentMs < sinceMs) {
      if (performance.now() > deadline) throw new Error(`nothing read within ${TIMEOUT_MS} ms`);
      await Promise.race([this.#isDone, pause(2)]);
    }
    return performance.now();
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#isDone;
    await this.#consumer.close();
  }

  async #read(): Promise<void> {
    while (!this.#isClosing) {
      for (const { value } of await this.#consumer.poll({ timeoutMs: 100 })) {
        this.#newestSentMs = Math.max(this.#newestSentMs, Number(value?.split(' ')[2]));
      }
    }
  }
}

export async function failoverTrials(options: FailoverOptions): Promise<readonly FailoverTrial[]> {
  const { trials, profile, say } = options;
  const { settings } = profile;
  const prng = new SimPrng(options.seed);
  const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings });
  const done: FailoverTrial[] = [];
  try {
    const admin = cluster.admin();
    await admin.topics.create({ name: TOPIC, partitions: NODES, replicationFactor: NODES });
    for (let trial = 0; trial < trials; trial++) {
      await eachLeadsOne(admin);
      const controller = await cluster.leader();
      // Alternate, so that both cases are measured equally often.
      const leaderWasController = trial % 2 === 0;
      const others = cluster.nodes.filter((node) => node !== controller);
      const victim = leaderWasController ? controller : others[prng.uint32() % others.length]!;
      const taken = await trialOf(cluster, admin, victim, prng.uint32() % 2_000, options);
      const { pauseMs, readMs } = taken;
      done.push({ ...taken, leaderWasController });
      const who = leaderWasController ? 'leader and active controller' : 'leader';
      const load = loadavg()[0]!.toFixed(1);
      say(
        `trial ${trial + 1}: node ${victim.id}, ${who}: ${pauseMs} ms, read after ${readMs} ms (load ${load})`,
      );
    }
    return done;
  } finally {
    await cluster.dispose();
  }
}

async function trialOf(
  cluster: Cluster,
  admin: Admin,
  victim: ClusterNode,
  afterMs: number,
  { profile, freeze }: Pick<FailoverOptions, 'profile' | 'freeze'>,
): Promise<Pick<FailoverTrial, 'pauseMs' | 'readMs'>> {
  // A broker that was just resumed may have used outdated metadata and reported that no election was needed.
  const led = await eventually(
    `a partition led by node ${victim.id}`,
    async () => {
      const { partitions } = await admin.topics.describe(TOPIC);
      const found = partitions.find(({ leaderId }) => leaderId === victim.id);
      if (found === undefined) await admin.cluster.electLeaders('preferred');
      return found;
    },
    BACK_MS,
  );
  const sender = new SteadySender(cluster.addresses(), led.partition, profile.clientConfig);
  const reader = new SteadyReader(cluster.addresses(), led.partition, profile.clientConfig);
  try {
    await sender.acknowledgedAfter(performance.now());
    await reader.readAfter(performance.now());
    // Vary the time since the last heartbeat.
    await pause(500 + afterMs);
    const killedMs = performance.now();
    let killed: Promise<void> | undefined;
    if (freeze) victim.server.freeze();
    else killed = victim.server.kill();
    const [pauseMs, readMs] = await Promise.all([
      sender.acknowledgedAfter(killedMs),
      reader.readAfter(killedMs),
    ]);
    await killed;
    return { pauseMs: Math.round(pauseMs - killedMs), readMs: Math.round(readMs - killedMs) };
  } finally {
    if (freeze) victim.server.resume();
    await sender.close();
    await reader.close();
    if (!victim.server.isRunning) await victim.supervise();
  }
}

/** Waits until all replicas are in sync and each node leads its preferred partition. */
async function eachLeadsOne(admin: Admin): Promise<void> {
  await fullIsr(admin, [TOPIC], NODES, BACK_MS);
  await eventually(
    'each node the leader of a partition',
    async () => {
      const { partitions } = await admin.topics.describe(TOPIC);
      if (new Set(partitions.map(({ leaderId }) => leaderId)).size === NODES) return true;
      await admin.cluster.electLeaders('preferred');
      return undefined;
    },
    BACK_MS,
  );
}
