// Ends the process, also while its disk hangs. `process.exit` waits for the threads of Node's pool. If one of
// them is stuck in a system call, the process would keep its sockets open without responding, and ignore
// further signals.

import type { Logger } from 'pino';
import type { DiskStatus } from '@tidemark/node';

/** An operation that has stalled for this long may never return, in ms. */
const STALLED_MS = 1_000;

export class ProcessExit {
  /** Undefined until the node uses its disk. */
  disk: Pick<DiskStatus, 'stalledMs' | 'problem'> | undefined;
  readonly #log: Logger;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Exits with `code`, or with SIGKILL if a disk operation is stalled. */
  now(code: number): never {
    const { stalledMs = 0, problem } = this.disk ?? {};
    if (stalledMs >= STALLED_MS || (stalledMs > 0 && problem !== undefined)) {
      // This is logged as `error` because after a `fatal` line pino syncs the log file, which could hang on
      // the disk.
      this.#log.error({ code }, 'the process kills itself, because an exit would wait for the disk');
      // If this process is PID 1 of a container, its own SIGKILL has no effect. The container's supervisor
      // then kills it after the grace period.
      process.kill(process.pid, 'SIGKILL');
    }
    process.exit(code);
  }
}
