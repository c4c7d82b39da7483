// A chaos run: starts a cluster of three processes and clients, and injects faults in a random order derived
// from a seed. Then all faults end, and the data is read and compared. All started processes are ended in any
// case. The caller decides whether to keep the files of a failed run.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { appendFile, readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Admin } from '@tidemark/client/admin';
import type { S3Server } from '@tidemark/harness';
import { PeerProxies } from '@tidemark/launcher';
import { HistoryChecker, SimPrng, type HistoryReport } from '@tidemark/simulation';
import { Cluster, type ClusterNode } from '../../test/integration/cluster.ts';
import { AckWatch } from './ack-watch.ts';
import { ChaosClients, readAll, type Workload } from './clients.ts';
import { FaultLog, type Strike } from './fault-log.ts';
import { faults, type Fault, type FaultContext } from './faults.ts';
import { HandlerDelays } from './handler-delays.ts';
import { hangingDiskEnvironment } from './hanging-disk.ts';
import { committedToTheEnd, fullIsr, notInSync } from './in-sync.ts';
import type { Profile } from './profile.ts';
import { RecordedHistory } from './recorded-history.ts';
import { SmallDisk } from './small-disk.ts';
import { StoreFaults, TIERED_BROKER, TIERED_TOPIC } from './store-faults.ts';

export interface ChaosOptions {
  readonly seed: number;
  /** No fault starts after this time, but there is at least one. */
  readonly forMs: number;
  readonly profile: Profile;
  /** Directory for the history and, after a failure, the logs and data of the nodes. */
  readonly folder: string;
  readonly acks?: 'all' | '1';
  /** The topics are tiered to this store, which has faults of its own. */
  readonly store?: S3Server | undefined;
  readonly only?: readonly string[];
  readonly recordsPerSecond?: number;
  readonly plantedLosses?: number;
  readonly minAcknowledged?: number;
  /** Duration of faults that the cluster detects immediately. Default: random, 4 to 8 s. */
  readonly shortMs?: number;
  /** Called with the directory of a small disk before it is mounted. If undefined, no disk can be filled. */
  readonly onMount?: (path: string) => void;
  readonly say: (line: string) => void;
}

export interface ChaosReport {
  readonly history: HistoryReport;
  readonly historyPath: string;
  readonly strikes: readonly Strike[];
  readonly longestBetweenMs: number;
  /** From the first fault until all sends were settled. */
  readonly tookMs: number;
  /** Skipped faults as `name: why`. */
  readonly skipped: readonly string[];
  readonly clientErrors: readonly string[];
}

const TOPICS = ['chaos-a', 'chaos-b'];
const NODES = [1, 2, 3];
const PARTITIONS = TOPICS.flatMap((topic) => NODES.map((at) => ({ topic, partition: at - 1 })));
const NAMES = PARTITIONS.map(({ topic, partition }) => `${topic}-${partition}`);
const BETWEEN_MS = 500;
/** One in this many faults does not wait until the cluster has recovered from the previous one. */
const HURRIED_OF = 4;
const ISR_MS = 60_000;
/** Maximum time from one fault to the next, if the cluster has not recovered earlier. */
const AT_MOST_BETWEEN_MS = 14_500;
/**
 * After this many consecutive faults that started before all replicas were in sync, only gentle faults follow
 * until they are.
 */
const MOST_UNHEALED = 4;
/** Time limit for this recovery. */
const UNDER_REPLICATED_MS = 120_000;
const UNSEEN_MS = 30_000;
const SILENT_MS = 30_000;
const DISK_NODE = 3;

export async function runChaos(options: ChaosOptions): Promise<ChaosReport> {
  const { folder, say, store } = options;
  const chosen = chosenFaults(options.only);
  const checker = new HistoryChecker({
    acks: options.acks === '1' ? 1 : 'all',
    minAcknowledged: options.minAcknowledged ?? 1,
  });
  const history = new RecordedHistory(join(folder, 'history.jsonl'), checker);
  const links = new PeerProxies();
  const small = smallDisk(options);
  const hanging =
    options.only?.includes('hang-disk') === false ? 'not chosen' : hangingDiskEnvironment(folder);
  let cluster: Cluster | undefined;
  let clients: ChaosClients | undefined;
  let delays: HandlerDelays | undefined;
  let storeFaults: StoreFaults | undefined;
  const dataOf = (node: ClusterNode): string =>
    node.id === DISK_NODE && typeof small !== 'string' ? small.path : node.server.dataDirectory;
  let hasPassed = false;
  try {
    const onSmall = typeof small === 'string' ? {} : { settings: { 'log.dirs': small.path } };
    cluster = await Cluster.start({
      nodes: NODES.map((id) => ({ id, ...(id === DISK_NODE ? onSmall : {}) })),
      settings: { ...options.profile.settings, ...(store && { ...store.settings, ...TIERED_BROKER }) },
      environment: typeof hanging === 'string' ? undefined : hanging,
      votersSeenBy: (id, ports) => links.votersSeenBy(id, ports),
    });
    const admin = cluster.admin();
    await admin.topics.createMany(
      TOPICS.map((name) => ({
        name,
        partitions: NODES.length,
        replicationFactor: 3,
        configs: store === undefined ? {} : TIERED_TOPIC,
      })),
    );
    await fullIsr(admin, TOPICS, NODES.length, ISR_MS);
    const load: Workload = {
      brokers: cluster.addresses(),
      partitions: PARTITIONS,
      recordsPerSecond: options.recordsPerSecond ?? 400,
      acks: options.acks ?? 'all',
      plantedLosses: options.plantedLosses ?? 0,
    };
    delays = new HandlerDelays(load.brokers);
    // The first deliveries wait for the creation of their topics.
    await delays.take(ISR_MS);
    const watch = new AckWatch(NAMES);
    clients = new ChaosClients(load, history, watch);
    clients.start();
    storeFaults = store && new StoreFaults(store, load, history, options.seed);

    const prng = new SimPrng(options.seed);
    const draw = (bound: number): number => prng.uint32() % bound;
    const disk = typeof small === 'string' ? small : { node: cluster.node(DISK_NODE), small };
    const context = (): FaultContext => ({
      cluster: cluster!,
      links,
      admin,
      topics: TOPICS,
      draw,
      shortMs: options.shortMs ?? 4_000 + draw(4_000),
      longMs: options.profile.sessionMs + 1_500 + draw(1_000),
      disk,
      cannotHang: typeof hanging === 'string' ? hanging : undefined,
    });
    const skipped = chosen.flatMap((fault) => {
      const why = fault.skipped?.(context());
      return why === undefined ? [] : [`${fault.name}: ${why}`];
    });
    const made = chosen.filter((fault) => fault.skipped?.(context()) === undefined);
    if (made.length === 0) throw new Error(`no fault is possible: ${skipped.join('; ')}`);

    const log = new FaultLog({ history, watch, delays, silentMs: SILENT_MS, say });
    const sync = new InSyncWatch(admin, history);
    let round: Fault[] = [];
    let unhealed = 0;
    do {
      // On a busy machine, the start of the clients can push a replica out of sync.
      const isWhole = await sync.within(log.strikes.length === 0 ? ISR_MS : 0);
      unhealed = isWhole ? 0 : unhealed + 1;
      // Gentle faults do not interrupt the recovery, because they keep all replicas in sync.
      const gentle = unhealed > MOST_UNHEALED ? made.filter(({ isGentle }) => isGentle) : [];
      if (round.length === 0) round = shuffled(made, draw);
      const fault = gentle[draw(Math.max(1, gentle.length))] ?? round.pop()!;
      await log.strike(fault, context(), isWhole);
      if (log.elapsedMs >= options.forMs) break;
      if (draw(HURRIED_OF) > 0) await sync.within(AT_MOST_BETWEEN_MS - BETWEEN_MS - log.sinceStrikeMs);
      await pause(BETWEEN_MS);
    } while (log.elapsedMs < options.forMs);

    links.heal();
    await storeFaults?.stop();
    await inSync(admin, history);
    await delays.close();
    await clients.settle();
    await committedToTheEnd(admin, TOPICS, NODES.length, ISR_MS);
    await clients.caughtUp(UNSEEN_MS);
    await clients.close();
    const tookMs = log.elapsedMs;
    await storeFaults?.expectUploaded(admin);
    await readAll(load, history, 60_000);
    await storeFaults?.expectNoLeftovers(admin);
    if (storeFaults === undefined) await stopAndCompare(cluster, dataOf, history);
    else say(storeFaults.summary);
    const report = checker.report();
    hasPassed = report.passed;
    return {
      history: report,
      historyPath: history.path,
      strikes: log.strikes,
      longestBetweenMs: log.longestBetweenMs,
      tookMs,
      skipped,
      clientErrors: [...clients.errors, ...delays.errors],
    };
  } finally {
    await storeFaults?.stop();
    await delays?.close();
    await clients?.close();
    history.close();
    if (!hasPassed && cluster !== undefined) await keep(cluster, dataOf, folder);
    await cluster?.dispose();
    await links.close();
  }
}

function chosenFaults(only: readonly string[] | undefined): readonly Fault[] {
  const unknown = only?.filter((name) => !faults.some((fault) => fault.name === name)) ?? [];
  if (unknown.length > 0) {
    throw new Error(
      `unknown fault ${unknown.join(', ')}; use one of ${faults.map(({ name }) => name).join(', ')}`,
    );
  }
  return faults.filter(({ name }) => only?.includes(name) ?? true);
}

export function shuffled<T>(all: readonly T[], draw: (bound: number) => number): T[] {
  const left = [...all];
  return all.map(() => left.splice(draw(left.length), 1)[0]!);
}

function smallDisk({ only, onMount, folder }: ChaosOptions): SmallDisk | string {
  if (only?.includes('disk-full') === false) return 'not chosen';
  if (onMount === undefined) return 'no separate mount namespace (unshare -rm)';
  const path = join(folder, 'small-disk');
  onMount(path);
  return SmallDisk.mount(path);
}

/** Checks between faults whether all replicas are in sync, and reports if this takes too long. */
class InSyncWatch {
  readonly #admin: Admin;
  readonly #history: RecordedHistory;
  #wholeMs = performance.now();

  constructor(admin: Admin, history: RecordedHistory) {
    this.#admin = admin;
    this.#history = history;
  }

  async #isWhole(): Promise<boolean> {
    const missing = await notInSync(this.#admin, TOPICS, NODES.length);
    const now = performance.now();
    const lastedMs = now - this.#wholeMs;
    if (missing === 0) this.#wholeMs = now;
    else if (lastedMs > UNDER_REPLICATED_MS) {
      this.#history.record(
        'noFullIsr',
        `${missing} partitions have replicas that are not in sync, for ${lastedMs} ms`,
      );
      this.#wholeMs = now;
    }
    return missing === 0;
  }

  /** Waits until all replicas are in sync, at most `leftMs`. Returns whether they are. */
  async within(leftMs: number): Promise<boolean> {
    const untilMs = performance.now() + leftMs;
    while (!(await this.#isWhole())) {
      if (performance.now() >= untilMs) return false;
      await pause(100);
    }
    return true;
  }
}

async function inSync(admin: Admin, history: RecordedHistory): Promise<void> {
  try {
    await fullIsr(admin, TOPICS, NODES.length, ISR_MS);
  } catch (error) {
    history.record('noFullIsr', String(error));
  }
}

/**
 * Stops the nodes and compares the logs. After all replicas were in sync and all writes have ended, the logs
 * must be identical.
 */
async function stopAndCompare(
  cluster: Cluster,
  dataOf: (node: ClusterNode) => string,
  history: RecordedHistory,
): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.server.stop()));
  for (const node of cluster.nodes) {
    const folder = dataOf(node);
    // Within a partition, file names sort by base offset.
    const files = (await readdir(folder, { recursive: true })).filter((file) => file.endsWith('.log')).sort();
    for (const tp of NAMES) {
      // The directory of a removed replica has a different name until it is deleted.
      const own = files.filter((file) => file.split('/').includes(tp));
      if (own.length === 0) throw new Error(`node ${node.id} has no log for ${tp}`);
      const hash = createHash('sha256');
      let bytes = 0;
      for (const file of own) {
        for await (const chunk of createReadStream(join(folder, file)) as AsyncIterable<Buffer>) {
          hash.update(chunk);
          bytes += chunk.length;
        }
      }
      history.record('replica', tp, node.id, `${hash.digest('hex').slice(0, 16)} of ${bytes} bytes`);
    }
  }
}

/** Keeps the files that are needed to find the cause of a failure. */
async function keep(cluster: Cluster, dataOf: (node: ClusterNode) => string, folder: string): Promise<void> {
  for (const node of cluster.nodes) {
    await node.server.kill();
    const path = join(folder, `node-${node.id}.log`);
    await writeFile(path, node.server.log.map((line) => `${JSON.stringify(line)}\n`).join(''));
    await appendFile(path, `--- stderr\n${node.server.stderr}`);
    const data = dataOf(node);
    // The content of a small disk is lost when it is unmounted.
    if (data !== node.server.dataDirectory) continue;
    await rename(data, join(folder, `node-${node.id}`)).catch((error: unknown) =>
      // Do not hide the error that ended the run.
      appendFile(path, `--- its data could not be kept: ${String(error)}\n`),
    );
  }
}
