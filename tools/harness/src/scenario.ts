// A scenario is one benchmark or one long test. It declares its options and returns a verdict; the harness
// does the rest.
import { spawnSync } from 'node:child_process';
import type { OptionTable, OptionValues } from './options.ts';

export interface RunContext {
  /** A temporary folder, which is also TMPDIR for this process and its children. */
  readonly folder: string;
  /** Aborted when the run ends for any reason. */
  readonly signal: AbortSignal;
  /** Runs `action` at the end, also after a failure or a signal. The last one that was added runs first. */
  readonly defer: (action: () => unknown) => void;
}

export interface Verdict {
  readonly passed: boolean;
  /** Follows `PASSED` or `FAILED` in the last line. */
  readonly detail?: string;
}

export interface Scenario<Table extends OptionTable> {
  /** One line, for the list of scenarios and the help. */
  readonly summary: string;
  readonly options: Table;
  /** A scenario that only measures returns nothing. */
  run(values: OptionValues<Table>, context: RunContext): Promise<Verdict | undefined> | Promise<void>;
}

export const defineScenario = <Table extends OptionTable>(scenario: Scenario<Table>): Scenario<Table> =>
  scenario;

/** The scenario cannot run on this machine. That is not a failure. */
export class Skipped extends Error {}

/** The options contradict each other. */
export class UsageError extends Error {}

/** Throws `Skipped` unless all of these programs are installed. */
export function requirePrograms(...names: readonly string[]): void {
  const missing = names.find((name) => !isInstalled(name));
  if (missing !== undefined) throw new Skipped(`${missing} is not installed`);
}

/** Tells whether the program is on the PATH. */
export const isInstalled = (name: string): boolean =>
  spawnSync('/bin/sh', ['-c', 'command -v "$0"', name]).status === 0;

/** Writes a line of the result to stdout. */
export const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** Writes a line to stderr. */
export const progress = (line: string): void => void process.stderr.write(`${line}\n`);

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
