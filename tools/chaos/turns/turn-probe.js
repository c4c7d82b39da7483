// Preloaded into a node. It appends a line to the file TURNS_FILE for each turn of the event loop that takes
// 10 ms of CPU time or more: that time, the process ID, and the start and end in µs as in a CPU profile.
import { Buffer } from 'node:buffer';
import { appendFileSync, openSync, readSync } from 'node:fs';
import { setInterval } from 'node:timers';
import { isMainThread } from 'node:worker_threads';

if (isMainThread) {
  // Unlike `process.cpuUsage`, this leaves out other threads. It is exact to a tick of the kernel.
  const schedstat = openSync('/proc/thread-self/schedstat', 'r');
  const buffer = Buffer.alloc(64);
  const sample = () => ({
    cpuMs: Number.parseInt(buffer.toString('latin1', 0, readSync(schedstat, buffer, 0, 64, 0)), 10) / 1e6,
    atUs: process.hrtime.bigint() / 1000n,
  });
  let last = sample();
  setInterval(() => {
    const now = sample();
    const turnMs = Math.round(now.cpuMs - last.cpuMs);
    if (turnMs >= 10)
      appendFileSync(process.env.TURNS_FILE, `${turnMs} ${process.pid} ${last.atUs} ${now.atUs}\n`);
    last = now;
  }, 3).unref();
}
