// The directory of a run, which contains all its files. It is removed when the process exits, unless the run decides to keep it. After a
// signal, start-server.ts kills the servers first.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';

export class RunFolder {
  readonly path: string;
  readonly #mounts: string[] = [];
  #isKept = false;

  constructor() {
    this.path = mkdtempSync(join(tmpdir(), 'tidemark-chaos-'));
    // The directories of clusters are created in here.
    process.env['TMPDIR'] = this.path;
    process.on('exit', () => this.#remove());
  }

  /** Returns false if the directory is empty. */
  keep(): boolean {
    this.#isKept = readdirSync(this.path).length > 0;
    return this.#isKept;
  }

  /** The path is unmounted before the directory is removed. */
  mounted(path: string): void {
    this.#mounts.push(path);
  }

  #remove(): void {
    for (const mount of this.#mounts) spawnSync('umount', ['-l', mount]);
    // Processes that were just killed may still hold files open.
    if (!this.#isKept) rmSync(this.path, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  }
}

/** Makes sure that every run ends with a result line and a matching exit code. `say` prints the line. */
export function endsWithALine(say: (line: string) => void): void {
  const failed = (error: unknown): void => {
    if (error instanceof Error && error.stack !== undefined) process.stderr.write(`${error.stack}\n`);
    const [line] = (error instanceof Error ? error.message : String(error)).split('\n');
    say(`FAILED: error: ${line!}`);
    process.exit(1);
  };
  process.on('uncaughtException', failed);
  process.on('unhandledRejection', failed);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      say(`INTERRUPTED: ${signal}`);
      process.exit(128 + constants.signals[signal]);
    });
  }
}
