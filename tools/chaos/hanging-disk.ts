// Makes the disk of a real server hang, with a library that blocks its system calls (hanging-disk.c). Needs
// Linux and a C compiler.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { preloadEnvironment } from '@tidemark/harness';

export const hangingCalls = ['syncs', 'writes', 'reads'] as const;
export type HangingCalls = (typeof hangingCalls)[number];

/**
 * Builds the library in `folder`. Returns the environment for the servers, or why their disks cannot hang as
 * a string.
 */
export function hangingDiskEnvironment(folder: string): Readonly<Record<string, string>> | string {
  return preloadEnvironment(folder, [new URL('hanging-disk.c', import.meta.url)]);
}

/** `directory` is the server's working directory. Returns a function that ends the hang. */
export function hangDisk(directory: string, calls: readonly HangingCalls[]): () => void {
  const flags = calls.map((each) => join(directory, `hang-${each}`));
  for (const flag of flags) writeFileSync(flag, '');
  return () => {
    for (const flag of flags) rmSync(flag, { force: true });
  };
}
