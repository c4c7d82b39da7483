// Finds out how much memory the process may use. `process.constrainedMemory` reads only the process's own
// control group, but the limit of every group above it applies too, for example that of a systemd slice or a
// pod.

import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import type { BrokerConfig } from '@tidemark/config';

const ROOT = '/sys/fs/cgroup';

/** The lowest limit of the process's control groups (v1 or v2), or the machine's memory, in bytes. */
export function memoryLimitBytes(): number {
  // 0, or undefined in Node 20, if there is no limit.
  const constrained = process.constrainedMemory() || Infinity;
  return Math.min(totalmem(), constrained, cgroupLimitBytes(readIfPossible));
}

/**
 * Returns the share of `memoryLimitBytes` that one broker may use. The brokers on a host get equal shares.
 */
export function memoryShareBytes(config: BrokerConfig): number {
  return memoryLimitBytes() / Math.max(1, config.get('host.brokers'));
}

/**
 * Returns the lowest memory limit of the process's control groups and their ancestors, or Infinity if there
 * is none. `read` returns undefined for a file that cannot be read.
 */
export function cgroupLimitBytes(read: (path: string) => string | undefined): number {
  const files = (read('/proc/self/cgroup') ?? '').split('\n').flatMap((line) => {
    const [, controllers, path] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (controllers === undefined || path === undefined) return [];
    if (controllers === '') return inEachGroup(ROOT, path, ['memory.max', 'memory.high']);
    return controllers.split(',').includes('memory')
      ? inEachGroup(`${ROOT}/memory`, path, ['memory.limit_in_bytes'])
      : [];
  });
  // v2 writes `max` for no limit, v1 a huge number.
  return Math.min(...files.map((file) => Number(read(file)) || Infinity));
}

/**
 * Returns the paths of `files` in the control group `path` and in each of its ancestors. This includes the
 * mount point itself, which in a container is the container's group.
 */
function inEachGroup(mount: string, path: string, files: readonly string[]): readonly string[] {
  const names = [mount, ...path.split('/').filter((name) => name !== '')];
  return names.flatMap((_, at) => files.map((file) => [...names.slice(0, at + 1), file].join('/')));
}

function readIfPossible(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // Another operating system, or a group that is not visible in this container.
    return undefined;
  }
}
