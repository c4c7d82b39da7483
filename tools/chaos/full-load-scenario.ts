// Runs a cluster at full load without faults. The run fails if the leader epoch of a partition or the active
// controller changes, because there is no reason for it.
import { loadavg } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, Producer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { defineScenario, option, print, type OptionValues, type Verdict } from '@tidemark/harness';
import { eventually } from '../../test/eventually.ts';
import { Cluster } from '../../test/integration/cluster.ts';
import { fullIsr } from './in-sync.ts';
import { profileOf, profileOption } from './profile.ts';

const TOPIC = 'load';
const PARTITIONS = 6;
const REPLICAS = 3;
const VALUE = Buffer.alloc(1_000, 'load');
const POLL_INTERVAL_MS = 1_000;
const REPORT_EVERY_MS = 60_000;
/** Maximum number of unacknowledged records. */
const MAX_IN_FLIGHT = 5_000;

const OPTIONS = {
  minutes: option.decimal('duration').default(60),
  profile: profileOption,
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Full load without faults; no leader may change',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const forMs = values.minutes * 60_000;
  const { settings, clientConfig } = profileOf(values.profile);

  let acknowledged = 0;
  let read = 0;
  let longestMs = 0;
  let shrunk = 0;
  let isDone = false;
  const changes: string[] = [];

  const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings });
  try {
    const admin = cluster.admin();
    const configs = { 'retention.bytes': `${64 * 2 ** 20}`, 'segment.bytes': `${16 * 2 ** 20}` };
    await admin.topics.create({ name: TOPIC, partitions: PARTITIONS, replicationFactor: REPLICAS, configs });
    await fullIsr(admin, [TOPIC], REPLICAS, 60_000);
    const began = performance.now();
    const clients = [produce(), consume()];
    await Promise.race([watch(admin, began), ...clients]);
    isDone = true;
    await Promise.all(clients);
  } finally {
    await cluster.dispose();
  }
  const minutes = forMs / 60_000;
  print(
    `${acknowledged} records of ${VALUE.length} bytes acknowledged, ${read} read, in ${minutes} minutes; longest wait for an acknowledgement ${Math.round(longestMs)} ms; ${shrunk} times a replica was out of sync`,
  );
  for (const change of changes) print(change);
  const passed = changes.length === 0;
  return { passed, detail: passed ? 'no leader changed' : `${changes.length} changes without a fault` };

  async function produce(): Promise<void> {
    const producer = new Producer({ brokers: cluster.addresses(), config: clientConfig });
    let sent = 0;
    let inFlight = 0;
    let onSpaceAvailable: (() => void) | undefined;
    let failure: unknown;
    while (!isDone) {
      if (failure !== undefined) throw failure as Error;
      if (inFlight >= MAX_IN_FLIGHT) await new Promise<void>((resolve) => (onSpaceAvailable = resolve));
      const sentMs = performance.now();
      inFlight++;
      producer
        .send({ topic: TOPIC, partition: sent++ % PARTITIONS, value: VALUE })
        .then(
          () => {
            acknowledged++;
            longestMs = Math.max(longestMs, performance.now() - sentMs);
          },
          (error: unknown) => (failure ??= error),
        )
        .finally(() => {
          inFlight--;
          onSpaceAvailable?.();
        });
    }
    await producer.close();
  }

  async function consume(): Promise<void> {
    const consumer = new Consumer({ brokers: cluster.addresses(), config: clientConfig });
    consumer.assign(
      Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: TOPIC, partition, position: 'end' })),
    );
    while (!isDone) read += (await consumer.poll({ timeoutMs: 100 })).length;
    await consumer.close();
  }

  async function watch(admin: Admin, began: number): Promise<void> {
    let before = await stateOf(admin);
    let reportedMs = began;
    while (performance.now() - began < forMs) {
      await pause(POLL_INTERVAL_MS);
      const now = await stateOf(admin);
      const minute = ((performance.now() - began) / 60_000).toFixed(1);
      for (const [what, value] of now.values) {
        const old = before.values.get(what);
        if (old !== value) changes.push(`after ${minute} minutes: ${what} went from ${old} to ${value}`);
      }
      if (now.missing > before.missing) shrunk++;
      before = now;
      if (performance.now() - reportedMs < REPORT_EVERY_MS) continue;
      reportedMs = performance.now();
      process.stderr.write(
        `${minute} minutes: ${acknowledged} acknowledged, ${read} read, ${changes.length} changes, load ${loadavg()[0]!.toFixed(1)}\n`,
      );
    }
  }
}

interface State {
  /** Values that must not change without a fault. */
  readonly values: ReadonlyMap<string, string>;
  /** Number of replicas that are not in sync. */
  readonly missing: number;
}

async function stateOf(admin: Admin): Promise<State> {
  return eventually('the state of the cluster', async () => {
    const { controllerId } = await admin.cluster.describe();
    const topic = await admin.topics.describe(TOPIC);
    const { partitions } = topic;
    return {
      values: new Map([
        ['the active controller', `${controllerId}`],
        ...partitions.map(({ partition, leaderId, leaderEpoch }): [string, string] => [
          `the leader of ${TOPIC}-${partition}`,
          `broker ${leaderId} in epoch ${leaderEpoch}`,
        ]),
      ]),
      missing: partitions.reduce((sum, { inSyncReplicas }) => sum + REPLICAS - inSyncReplicas.length, 0),
    };
  });
}
