// Runs the tasks that open, replace and delete the directories of partitions. One change of the metadata can
// add thousands, so a task that waits costs no more than its place in the queue.
//
// Contract: tasks start in the order of the calls, and those of one directory run one after another.

import { deferred, type Deferred } from '@tidemark/async';

/** This is more than the logs that `LogManager` opens at once, so that it always has the next one. */
export const MAX_RUNNING_TASKS = 48;

interface Task {
  readonly directory: string;
  readonly work: () => Promise<void>;
  readonly done: Deferred;
}

export class DirectoryTasks {
  readonly #onError: (cause: unknown, directory: string) => void;
  readonly #waiting: Task[] = [];
  readonly #running = new Set<Promise<void>>();
  /** The newest of the running tasks of each directory. */
  readonly #newest = new Map<string, Promise<void>>();

  constructor(onError: (cause: unknown, directory: string) => void) {
    this.#onError = onError;
  }

  /** Resolves when `work` has ended. Its error goes to `onError`. */
  run(directory: string, work: () => Promise<void>): Promise<void> {
    const done = deferred();
    this.#waiting.push({ directory, work, done });
    this.#startNext();
    return done.promise;
  }

  /** Resolves when no task runs or waits. */
  async settled(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  #startNext(): void {
    if (this.#running.size >= MAX_RUNNING_TASKS || this.#waiting.length === 0) return;
    const { directory, work, done } = this.#waiting.shift()!;
    const ended = (this.#newest.get(directory)?.then(work) ?? work())
      .catch((cause: unknown) => this.#onError(cause, directory))
      .then(() => {
        if (this.#newest.get(directory) === ended) this.#newest.delete(directory);
        this.#running.delete(ended);
        done.resolve();
        this.#startNext();
      });
    this.#newest.set(directory, ended);
    this.#running.add(ended);
  }
}
