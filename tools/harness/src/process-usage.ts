// Processor time and memory of a process, from /proc. On other systems than Linux all values are 0, which the
// report mentions.
import { readFileSync } from 'node:fs';

export interface ProcessUsage {
  /** User and system time since the process started. */
  readonly cpuSeconds: number;
  readonly rssBytes: number;
}

/** USER_HZ is 100 on every Linux platform that Node.js supports. */
const TICKS_PER_SECOND = 100;
const NOTHING: ProcessUsage = { cpuSeconds: 0, rssBytes: 0 };

export function processUsage(pid: number): ProcessUsage {
  if (process.platform !== 'linux') return NOTHING;
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The process name in brackets may contain spaces. The first field after it is field 3.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const resident = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return {
    cpuSeconds: (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND,
    rssBytes: Number(resident?.[1] ?? 0) * 1_024,
  };
}
