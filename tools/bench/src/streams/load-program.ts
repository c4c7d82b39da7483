// Builds and runs the Go program in `load/streams`. Go's build cache makes every build after the first fast.
import { copyFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { messageOf, requirePrograms, Skipped } from '@tidemark/harness';
import { outputOf } from '../child.ts';

const inRepository = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));
const SOURCE = inRepository('tools/bench/load/streams');
/** It is linked statically, so it also runs in a container. */
export const LOAD_PROGRAM = inRepository('node_modules/.cache/stream-load');
const BUILD_MS = 600_000;

const build = (output: string, ...flags: readonly string[]): Promise<string> =>
  outputOf(
    'env',
    ['CGO_ENABLED=0', 'go', 'build', '-C', SOURCE, '-buildvcs=false', ...flags, '-o', output, '.'],
    BUILD_MS,
  );

/** Builds the program. Throws `Skipped` if that is not possible. */
export async function requireLoadProgram(): Promise<void> {
  if (process.platform !== 'linux') throw new Skipped('it needs Linux');
  requirePrograms('go');
  try {
    await build(LOAD_PROGRAM);
  } catch (error) {
    throw new Skipped(messageOf(error));
  }
}

/** Builds the program with the Go library of another checkout, and returns its path. */
export async function buildWithLibraryOf(checkout: string): Promise<string> {
  const program = `${LOAD_PROGRAM}-before`;
  for (const ending of ['mod', 'sum']) copyFileSync(`${SOURCE}/go.${ending}`, `${program}.${ending}`);
  const replacement = `-replace=tidemark=${resolve(checkout, 'clients/go')}`;
  await outputOf('go', ['mod', 'edit', replacement, `${program}.mod`], BUILD_MS);
  await build(program, `-modfile=${program}.mod`);
  return program;
}

export const runLoadProgram = (
  flags: readonly string[],
  maxMs: number,
  program = LOAD_PROGRAM,
): Promise<string> => outputOf(program, flags, maxMs);
