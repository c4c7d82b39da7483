// Persists the results of the release checks of one commit. Each check has a file of its own, so that several
// invocations can run at the same time.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface Result {
  readonly status: 'unfinished' | 'passed' | 'failed';
  /** The key figures, or the reason for the failure. */
  readonly detail: string;
  /** The duration of the last run, plus the durations of the parts that it took from earlier runs. */
  readonly durationMs: number;
  /** The number of runs on this commit, including interrupted ones. */
  readonly runs: number;
  /** The number of failed runs. The table shows it, so that repeating a flaky check cannot hide a failure. */
  readonly failures: number;
  /** The completed parts of a long check, by name. */
  readonly parts: Readonly<Record<string, Part>>;
}

interface Part {
  readonly value: unknown;
  readonly durationMs: number;
}

export class Results {
  readonly commit: string;
  readonly folder: string;

  constructor(repository: string, commit: string) {
    this.commit = commit;
    this.folder = join(repository, '.release-check', commit);
  }

  get(check: string): Result | undefined {
    const file = this.#fileOf(check);
    return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Result) : undefined;
  }

  update(check: string, changes: Partial<Result>): void {
    writeAtomically(this.#fileOf(check), JSON.stringify({ ...this.get(check), ...changes }, undefined, 1));
  }

  /** Records that the check has to pass on this commit. */
  require(check: string): void {
    if (this.get(check) !== undefined) return;
    this.update(check, { status: 'unfinished', detail: '', durationMs: 0, runs: 0, failures: 0, parts: {} });
  }

  #fileOf(check: string): string {
    return join(this.folder, check, 'result.json');
  }
}

export function writeAtomically(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  const temporary = `${file}.${process.pid}`;
  writeFileSync(temporary, text, { flush: true });
  renameSync(temporary, file);
}
