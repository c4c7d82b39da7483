// Measures the figures of a soak test. A node that is down or frozen has no values of its process in that
// sample.
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { ClusterNode } from '../../../test/integration/cluster.ts';
import { INTERNAL_TOPICS, seriesOfNode, type Sample } from './figures.ts';
import type { Workload } from './workload.ts';

const KIB = 1_024;
const MIB = 2 ** 20;
const METADATA = '__cluster_metadata';
const SNAPSHOTS = 'metadata/';
/** This file has a constant size, several times that of the logs, and would hide their growth. */
const RESERVE = '.reserve';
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
        if (value !== undefined && !Number.isNaN(value))
          (values[figure] ??= {})[series] = Number(value.toFixed(2));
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
    const spaces = (size: 'used' | 'total', names: string): number =>
      sum(new RegExp(`^nodejs_heap_space_size_${size}_bytes\\{space="${names}`)) / MIB;
    const external = sum(/^nodejs_external_memory_bytes /) / MIB;
    const { anonymous, program, allocated } = memoryOf(node);
    return {
      rss: anonymous + program,
      // The young generation has the garbage of this scrape. The trusted spaces hold bytecode, and the data
      // with which V8 returns from optimized code.
      heap: spaces('used', '(?!new|code|trusted)'),
      code: spaces('used', '(code|trusted)'),
      external,
      native: allocated - external,
      program,
      freeHeap: spaces('total', '') - spaces('used', '(?!new)'),
      freeNative: anonymous - spaces('total', '') - allocated,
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

/** Returns the resident memory without and with a file, and what `malloc` has handed out, in MiB. */
function memoryOf({ server }: ClusterNode): Record<'anonymous' | 'program' | 'allocated', number> {
  const status = readFileSync(`/proc/${server.pid}/status`, 'utf8');
  return {
    anonymous: Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) / KIB,
    program: Number(/RssFile:\s*(\d+)/.exec(status)?.[1]) / KIB,
    allocated: Number(readlinkSync(join(server.directory, 'malloc-bytes'))) / MIB,
  };
}

function diskFigures({ server }: ClusterNode): Values {
  const entries = entriesIn(server.dataDirectory);
  const sizeOf = (folder: string): number =>
    kibibytes(entries.filter(({ path }) => path.includes(`/data/${folder}`)));
  return {
    disk: kibibytes(entries) - sizeOf(METADATA) - sizeOf(SNAPSHOTS) - sizeOf(RESERVE),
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
