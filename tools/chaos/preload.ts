// Builds C files of this folder into a library that servers load with LD_PRELOAD.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * Builds the library in `folder`. Returns the environment for the servers, or a string that says why it
 * cannot be built.
 */
export function preloadEnvironment(
  folder: string,
  sources: readonly string[],
): Readonly<Record<string, string>> | string {
  if (process.platform !== 'linux') return 'needs Linux';
  const library = join(folder, 'preload.so');
  const paths = sources.map((source) => fileURLToPath(new URL(source, import.meta.url)));
  const built = spawnSync('cc', ['-shared', '-fPIC', '-pthread', '-o', library, ...paths, '-ldl']);
  if (built.status !== 0) return `cc failed: ${built.error?.message ?? built.stderr.toString().trim()}`;
  // With io_uring, libuv would not call the functions that the library replaces.
  return { LD_PRELOAD: library, UV_USE_IO_URING: '0' };
}
