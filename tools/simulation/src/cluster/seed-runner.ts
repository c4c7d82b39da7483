// Runs seeds in child processes, one per core. A run uses a single thread, and a run that never ends must not affect the others. Every seed
// gets exactly one report, in the order in which the runs finish.

import { fork, type ChildProcess } from 'node:child_process';
import { availableParallelism } from 'node:os';
import type { FaultSchedule } from './faults/faults.ts';
import type { Profile } from './loads/profiles.ts';
import type { ClientWorkloadSelection, Workloads } from './loads/workloads.ts';
import { scenarioForSeed, type SeedResult } from './run-seed.ts';
import { emptyRunStats } from './run-stats.ts';
import { WATCHDOG_SIGNAL } from './seed-watchdog.ts';

/** A request to a child process. */
export interface SeedJob {
  readonly seed: number;
  readonly twice: boolean;
  readonly shrink: boolean;
  readonly minEvents: number | undefined;
  readonly schedule: FaultSchedule | undefined;
  readonly loads: Workloads | undefined;
  /** Ignored if `loads` is set. */
  readonly clients: ClientWorkloadSelection;
  /** Ignored if `schedule` and `loads` are set. */
  readonly profile: Profile;
  /** Processor time in milliseconds after which a run is considered hung. */
  readonly limitMs: number;
}

/** The response of a child process. */
export interface SeedReport extends SeedResult {
  /** Processor time of the run, its repetition and its shrinking, in milliseconds. */
  readonly processorMs: number;
  /** Digest of the second run. Undefined if there was none. */
  readonly secondDigest: string | undefined;
  /** The watchdog ended the run because it used too much processor time. */
  readonly isHung: boolean;
  /** A smaller schedule that fails in the same way. */
  readonly shrunk: FaultSchedule | undefined;
}

export interface SeedRunnerOptions {
  readonly workers?: number;
  /** Additional Node.js arguments for child processes. */
  readonly execArgv?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Returns whether to continue. */
  readonly onReport: (report: SeedReport) => boolean;
}

/** Normal runs take a few seconds. */
export const DEFAULT_LIMIT_MS = 120_000;
const WORKER = new URL('./seed-worker.js', import.meta.url).pathname;
/** Most allocations are short-lived. A larger young generation halves the cost of garbage collection. */
const NODE_OPTIONS = ['--max-semi-space-size=64', '--no-warnings'];

export async function runSeeds(jobs: Iterator<SeedJob>, options: SeedRunnerOptions): Promise<void> {
  const { workers = availableParallelism() } = options;
  const state = { isStopped: false };
  await Promise.all(Array.from({ length: workers }, () => new Worker(jobs, options, state).run()));
}

class Worker {
  readonly #jobs: Iterator<SeedJob>;
  readonly #options: SeedRunnerOptions;
  readonly #state: { isStopped: boolean };

  constructor(jobs: Iterator<SeedJob>, options: SeedRunnerOptions, state: { isStopped: boolean }) {
    this.#jobs = jobs;
    this.#options = options;
    this.#state = state;
  }

  async run(): Promise<void> {
    let child: ChildProcess | undefined;
    try {
      for (;;) {
        if (this.#state.isStopped) return;
        const next = this.#jobs.next();
        if (next.done === true) return;
        child ??= this.#fork();
        const report = await this.#send(child, next.value);
        if (report === undefined) {
          child.kill('SIGKILL');
          child = undefined;
        }
        if (!this.#options.onReport(report ?? hung(next.value))) this.#state.isStopped = true;
      }
    } finally {
      child?.kill('SIGKILL');
    }
  }

  #fork(): ChildProcess {
    const { execArgv = [], env = {} } = this.#options;
    return fork(WORKER, [], {
      execArgv: [...NODE_OPTIONS, ...execArgv],
      env: { ...process.env, ...env },
      serialization: 'advanced',
    });
  }

  /** Returns undefined if the run hung. Rejects if it failed. */
  #send(child: ChildProcess, job: SeedJob): Promise<SeedReport | undefined> {
    return new Promise((resolve, reject) => {
      child.once('message', (report: SeedReport | { readonly failed: string }) => {
        child.removeAllListeners();
        if ('failed' in report) reject(new Error(`seed ${job.seed}: ${report.failed}`));
        else resolve(report);
      });
      child.once('exit', (code, signal) => {
        child.removeAllListeners();
        if (signal === WATCHDOG_SIGNAL) resolve(undefined);
        else reject(new Error(`seed ${job.seed}: the child process exited with ${code ?? signal}`));
      });
      child.send(job);
    });
  }
}

function hung({ seed, limitMs, ...given }: SeedJob): SeedReport {
  const drawn = scenarioForSeed(seed, given.clients, given.profile);
  return {
    seed,
    voters: 0,
    events: 0,
    digest: '',
    virtualMs: 0,
    acknowledged: 0,
    refused: 0,
    unknown: 0,
    reads: 0,
    records: 0,
    recordsLost: 0,
    recordsRead: 0,
    commits: 0,
    generations: 0,
    deliveries: 0,
    work: emptyRunStats(),
    schedule: given.schedule ?? drawn.schedule,
    loads: given.loads ?? drawn.loads,
    violation: {
      checker: 'liveness',
      what: `the run did not finish within ${limitMs} ms of CPU time`,
      atMs: 0,
      event: 0,
      trace: [],
    },
    processorMs: limitMs,
    secondDigest: undefined,
    isHung: true,
    shrunk: undefined,
  };
}
