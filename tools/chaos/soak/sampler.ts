// Measures the figures of a soak test. A node that is down or frozen has no values of its process in that
// sample.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { ClusterNode } from '../../../test/integration/cluster.ts';
import { INTERNAL_TOPICS, seriesOfNode, type Sample } from './figures.ts';
import type { Workload } from './workload.ts';

const KIB = 1_024;
const MIB = 2 ** 20;
/** By then, a node has begun to handle a signal. */
const SIGNAL_MS = 200;
const METADATA = '__cluster_metadata';
const SNAPSHOTS = 'metadata/';
/** These files have a constant size, several times that of the logs, and would hide their growth. */
const RESERVE = '.reserve';
const JOURNAL = 'journal/';
/** The other ledgers wait for more than one request. */
const TIMED_LEDGERS = ['records', 'kafka', 'transactions', 'jobs', 'flows', 'grpc-records', 'grpc-jobs'];

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

type Values = Readonly<Record<string, number | undefined>>;

export class Sampler {
  readonly #load: Workload;
  readonly #beganMs = performance.now();
  readonly #cpu = new Map<string, { readonly seconds: number; readonly atMs: number }>();

  constructor(load: Workload) {
    this.#load = load;
  }

  async sample(): Promise<Sample> {
    const { soak, clock } = this.#load.options;
    const values: Record<string, Record<string, number>> = {};
    const add = (series: string, figures: Values): void => {
      for (const [figure, value] of Object.entries(figures))
        if (value !== undefined) (values[figure] ??= {})[series] = Number(value.toFixed(2));
    };
    for (const node of soak.cluster.nodes)
      add(seriesOfNode(node), { ...diskFigures(node), ...(await this.#processFigures(node)) });
    for (const name of TIMED_LEDGERS) {
      const latenciesMs = this.#load.ledgers.get(name)!.takeLatenciesMs();
      const at = (share: number): number | undefined => latenciesMs[Math.floor(share * latenciesMs.length)];
      add(name, { p50: at(0.5), p99: at(0.99) });
    }
    const stored = entriesIn(soak.storeFolder).filter(({ path }) =>
      path.includes(`/data/${soak.store.bucket}/`),
    );
    add('store', {
      bucket: kibibytes(stored),
      objects: stored.filter(({ path }) => path.endsWith('/xl.meta')).length,
    });
    collectGarbage();
    const { user, system } = process.cpuUsage();
    add('test', {
      clients: process.memoryUsage().heapUsed / MIB,
      cpu: this.#cpuPercent('test', (user + system) / 1e6),
      suspended: clock.suspendedMs / 1_000,
    });
    return { minute: Number(((performance.now() - this.#beganMs) / 60_000).toFixed(2)), values };
  }

  /** Makes the node return its free memory. It answers the request for its figures only after that. */
  async collectOn({ server }: ClusterNode): Promise<void> {
    if (server.isRunning) process.kill(server.pid, 'SIGWINCH');
    await pause(SIGNAL_MS);
  }

  async #processFigures(node: ClusterNode): Promise<Values> {
    const page = await fetch(`http://${node.server.listeners.HTTP!}/metrics`, {
      signal: AbortSignal.timeout(10_000),
    })
      .then((response) => (response.ok ? response.text() : undefined))
      .catch(() => undefined);
    // The page of a starting node has no figures yet.
    if (page?.includes('tidemark_timers') !== true || !node.server.isRunning) return {};
    const lines = page.split('\n').filter((line) => /^\w/.test(line));
    const sum = (name: RegExp): number =>
      lines.reduce(
        (total, line) => total + (name.test(line) ? Number(line.slice(line.lastIndexOf(' '))) : 0),
        0,
      );
    return {
      ...memoryFigures(node),
      descriptors: sum(/^process_open_fds /),
      timers: sum(/^tidemark_timers /),
      series: lines.length,
      cpu: this.#cpuPercent(seriesOfNode(node), sum(/^process_cpu_seconds_total /)),
    };
  }

  /** Since the previous sample. Undefined after a restart. */
  #cpuPercent(series: string, seconds: number): number | undefined {
    const [before, atMs] = [this.#cpu.get(series), this.#load.options.clock.nowMs()];
    this.#cpu.set(series, { seconds, atMs });
    return before && seconds >= before.seconds
      ? (1e5 * (seconds - before.seconds)) / (atMs - before.atMs)
      : undefined;
  }
}

/** Divides the present RSS into what was in use after the last full collection, and the rest. */
function memoryFigures({ server }: ClusterNode): Values {
  const mappings = readFileSync(`/proc/${server.pid}/smaps`, 'utf8').matchAll(
    /^Rss: +(\d+)[^]*?^Anonymous: +(\d+)[^]*?^VmFlags:(.*)/gm,
  );
  let [rss, ofV8, ofMalloc] = [0, 0, 0];
  for (const [, resident, anonymous, flags] of mappings) {
    rss += Number(resident) * KIB;
    // Only V8 excludes its pages from a fork. Its own statistics lack the free pages that it keeps in a pool.
    if (flags!.includes(' dc')) ofV8 += Number(anonymous) * KIB;
    else ofMalloc += Number(anonymous) * KIB;
  }
  // The process has just been killed.
  if (rss === 0) return {};
  const text = readFileSync(join(server.directory, 'live-memory.json'), 'utf8');
  const live = JSON.parse(text) as Record<'heap' | 'code' | 'external' | 'native', number>;
  const bytes = {
    ...live,
    rss,
    program: rss - ofV8 - ofMalloc,
    freeHeap: ofV8 - live.heap - live.code,
    freeNative: ofMalloc - live.external - live.native,
  };
  return Object.fromEntries(Object.entries(bytes).map(([figure, value]) => [figure, value / MIB]));
}

function diskFigures({ server }: ClusterNode): Values {
  const entries = entriesIn(server.dataDirectory);
  const sizeOf = (folder: string): number =>
    kibibytes(entries.filter(({ path }) => path.includes(`/data/${folder}`)));
  return {
    disk: kibibytes(entries) - sizeOf(METADATA) - sizeOf(SNAPSHOTS) - sizeOf(RESERVE) - sizeOf(JOURNAL),
    snapshots: sizeOf(SNAPSHOTS),
    files: entries.length,
    ...Object.fromEntries([METADATA, ...INTERNAL_TOPICS].map((topic) => [topic, sizeOf(topic)])),
  };
}

interface Entry {
  readonly path: string;
  readonly bytes: number;
}

const kibibytes = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { bytes }) => sum + bytes, 0) / KIB;

/** All files and folders below `folder`, except those that are deleted meanwhile. */
function entriesIn(folder: string): Entry[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return [{ path, bytes: 0 }, ...entriesIn(path)];
      return { path, bytes: statSync(path, { throwIfNoEntry: false })?.size ?? 0 };
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
