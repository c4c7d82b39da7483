// Runs seeds in child processes, one per core. A run uses a single thread, and a run that never ends must not
// affect the others. Every seed gets exactly one report, in the order in which the runs finish.

import { fork, type ChildProcess } from 'node:child_process';
import { availableParallelism } from 'node:os';
import type { Profile } from './loads/profiles.ts';
import type { ClientWorkloadSelection } from './loads/workloads.ts';
import type { Scenario } from './regression.ts';
import type { RunResult } from './run-seed.ts';
import { emptyRunStats } from './run-stats.ts';
import { WATCHDOG_SIGNAL } from './seed-watchdog.ts';

/** A request to a child process. */
export interface SeedJob {
  readonly seed: number;
  readonly twice: boolean;
  readonly shrink: boolean;
  readonly minEvents: number | undefined;
  /** Undefined: drawn from the seed, for `clients` and `profile`. */
  readonly scenario: Scenario | undefined;
  readonly clients: ClientWorkloadSelection;
  readonly profile: Profile;
  /** Processor time in milliseconds after which a run is considered hung. */
  readonly limitMs: number;
}

/** The response of a child process. */
export interface SeedReport extends RunResult {
  /** Processor time of the run, its repetition and its shrinking, in milliseconds. */
  readonly processorMs: number;
  /** Digest of the second run. Undefined if there was none. */
  readonly secondDigest: string | undefined;
  /** The watchdog ended the run because it used too much processor time. */
  readonly isHung: boolean;
  /**
   * The smallest one that is known to end in the same way. Undefined if a run hung with the scenario of its
   * seed.
   */
  readonly scenario: Scenario | undefined;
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

function hung({ seed, limitMs, scenario }: SeedJob): SeedReport {
  return {
    seed,
    scenario,
    events: 0,
    digest: '',
    virtualMs: 0,
    work: emptyRunStats(),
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
  };
}
