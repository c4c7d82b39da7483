// Makes the disk of a real server hang, with a library that blocks its system calls (hanging-disk.c). Needs
// Linux and a C compiler.
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const hangingCalls = ['syncs', 'writes', 'reads'] as const;
export type HangingCalls = (typeof hangingCalls)[number];

/**
 * Builds the library in `folder`. Returns the environment for the servers, or why their disks cannot hang as
 * a string.
 */
export function hangingDiskEnvironment(folder: string): Readonly<Record<string, string>> | string {
  if (process.platform !== 'linux') return 'needs Linux';
  const library = join(folder, 'hanging-disk.so');
  const source = fileURLToPath(new URL('hanging-disk.c', import.meta.url));
  const built = spawnSync('cc', ['-shared', '-fPIC', '-o', library, source, '-ldl']);
  if (built.status !== 0) return `cc failed: ${built.error?.message ?? built.stderr.toString().trim()}`;
  // With io_uring, libuv would not make these calls.
  return { LD_PRELOAD: library, UV_USE_IO_URING: '0' };
}

/** `directory` is the server's working directory. Returns a function that ends the hang. */
export function hangDisk(directory: string, calls: readonly HangingCalls[]): () => void {
  const flags = calls.map((each) => join(directory, `hang-${each}`));
  for (const flag of flags) writeFileSync(flag, '');
  return () => {
    for (const flag of flags) rmSync(flag, { force: true });
  };
}
