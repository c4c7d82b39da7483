// Builds and runs the Go program in `load/streams`. Go's build cache makes every build after the first fast.
import { fileURLToPath } from 'node:url';
import { messageOf, requirePrograms, Skipped } from '@tidemark/harness';
import { outputOf } from '../child.ts';

const inRepository = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));
const SOURCE = inRepository('tools/bench/load/streams');
/** It is linked statically, so it also runs in a container. */
export const LOAD_PROGRAM = inRepository('node_modules/.cache/stream-load');
const BUILD_MS = 600_000;

/** Builds the program. Throws `Skipped` if that is not possible. */
export async function requireLoadProgram(): Promise<void> {
  if (process.platform !== 'linux') throw new Skipped('it needs Linux');
  requirePrograms('go');
  try {
    const build = ['go', 'build', '-C', SOURCE, '-buildvcs=false', '-o', LOAD_PROGRAM, '.'];
    await outputOf('env', ['CGO_ENABLED=0', ...build], BUILD_MS);
  } catch (error) {
    throw new Skipped(messageOf(error));
  }
}

export const runLoadProgram = (flags: readonly string[], maxMs: number): Promise<string> =>
  outputOf(LOAD_PROGRAM, flags, maxMs);
