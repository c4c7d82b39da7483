import { spawnSync } from 'node:child_process';

/**
 * Kills the given processes and their descendants. A signal to a process group would miss the servers,
 * because the launcher starts each server in its own group. On a machine without `ps`, only the given
 * processes are killed.
 * @param {readonly number[]} roots
 */
export function killProcessTrees(roots) {
  const table = spawnSync('ps', ['-A', '-o', 'pid=,ppid='], { encoding: 'utf8' }).stdout ?? '';
  const processes = table.split('\n').map((line) => line.trim().split(/\s+/).map(Number));
  const pids = new Set(roots);
  for (const pid of pids) {
    for (const [child, parent] of processes) if (parent === pid) pids.add(child);
    try {
      process.kill(pid, 'SIGKILL');
    } catch (error) {
      // ESRCH means that the process has already exited.
      if (error.code !== 'ESRCH') throw error;
    }
  }
}
