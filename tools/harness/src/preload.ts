// Builds C files into a library that servers load with LD_PRELOAD.
import { spawnSync } from 'node:child_process';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isInstalled } from './scenario.ts';

/**
 * Builds the library in `folder`, under the name of the first source. Returns the environment for the
 * servers, or a string that says why it cannot be built.
 */
export function preloadEnvironment(
  folder: string,
  sources: readonly [URL, ...URL[]],
): Readonly<Record<string, string>> | string {
  if (process.platform !== 'linux') return 'needs Linux';
  if (!isInstalled('cc')) return 'needs a C compiler named cc: apt-get install gcc libc6-dev';
  const paths = sources.map((source) => fileURLToPath(source));
  const library = join(folder, `${basename(paths[0]!, '.c')}.so`);
  const built = spawnSync('cc', ['-shared', '-fPIC', '-pthread', '-o', library, ...paths, '-ldl']);
  if (built.status !== 0) return `cc failed: ${built.error?.message ?? built.stderr.toString().trim()}`;
  // With io_uring, libuv would not call the functions that the library replaces.
  return { LD_PRELOAD: library, UV_USE_IO_URING: '0' };
}
