// The worker processes of a copy job. They are killed and replaced, or frozen while another process takes
// over their transactional ID.
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { ended, startWorker } from '../worker-process.ts';

const WORKER = new URL('worker.ts', import.meta.url);
/** Longer than the session timeout of the workers. */
const FROZEN_MS = 9_000;
/** Time within which a worker that continues after its replacement must notice that. */
const FENCED_WITHIN_MS = 60_000;

export interface WorkerPlace {
  readonly from: string;
  readonly to: string;
  readonly transactionalId: string;
}

export class Workers {
  readonly #brokers: readonly string[];
  readonly #log: number;
  readonly #running = new Map<WorkerPlace, ChildProcess>();
  readonly outcomes = new Map<string, number>();
  kills = 0;
  takeovers = 0;
  #isDone = false;

  /** `log` is the file descriptor for what the workers read and commit. */
  constructor(brokers: readonly string[], places: readonly WorkerPlace[], log: number) {
    this.#brokers = brokers;
    this.#log = log;
    for (const place of places) this.#start(place);
    process.on('exit', () => this.#killAll());
  }

  /** Kills a worker and starts it again. */
  async kill(draw: (bound: number) => number): Promise<void> {
    const [place, child] = this.#any(draw);
    await ended(child);
    this.kills += 1;
    this.#start(place);
  }

  /**
   * Freezes a worker, starts another process with the same transactional ID, and lets the first one continue.
   * It must be fenced.
   */
  async takeOver(draw: (bound: number) => number): Promise<void> {
    const [place, child] = this.#any(draw);
    child.kill('SIGSTOP');
    await pause(FROZEN_MS);
    this.#start(place);
    await pause(FROZEN_MS);
    const exit = once(child, 'exit');
    child.kill('SIGCONT');
    const late = pause(FENCED_WITHIN_MS).then(() => undefined);
    const result = (await Promise.race([exit, late])) as readonly unknown[] | undefined;
    if (result === undefined) {
      await ended(child);
      throw new Error(`two processes use ${place.transactionalId}, and the first was not fenced`);
    }
    this.takeovers += 1;
  }

  async close(): Promise<void> {
    this.#isDone = true;
    await Promise.all([...this.#running.values()].map(ended));
  }

  #any(draw: (bound: number) => number): readonly [WorkerPlace, ChildProcess] {
    const all = [...this.#running];
    return all[draw(all.length)]!;
  }

  #start(place: WorkerPlace): void {
    const { from, to, transactionalId } = place;
    const args = [this.#brokers.join(','), from, to, transactionalId];
    const child = startWorker(WORKER, args, this.#log, (line) => {
      const outcome = line.startsWith('committed') ? 'committed' : line;
      this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
    });
    this.#running.set(place, child);
    child.on('exit', () => {
      // A worker that was replaced has no place any more.
      if (!this.#isDone && this.#running.get(place) === child && child.exitCode !== null) this.#start(place);
    });
  }

  #killAll(): void {
    this.#isDone = true;
    for (const child of this.#running.values()) child.kill('SIGKILL');
  }
}
