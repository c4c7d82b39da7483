// Loaded into the nodes of a soak test. After each full garbage collection, it writes the bytes that are
// still in use to the file live-memory.json. On SIGWINCH, it starts a collection that returns all free pages.
// It must not start ordinary ones, because a busy V8 returns pages only after 100 s without any.
import { readlinkSync, renameSync, writeFileSync } from 'node:fs';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout } from 'node:timers';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';

/** By then, the native memory of dead objects is freed, and probe.c has measured again. */
const SWEEP_MS = 2_000;

function record() {
  const used = (names) =>
    getHeapSpaceStatistics()
      .filter((space) => names.test(space.space_name))
      .reduce((sum, space) => sum + space.space_used_size, 0);
  const { external } = process.memoryUsage();
  const bytes = {
    heap: used(/^(?!new|code|trusted)/),
    // The trusted spaces hold bytecode, and the data with which V8 returns from optimized code.
    code: used(/^(code|trusted)/),
    external,
    native: Number(readlinkSync('malloc-bytes')) - external,
  };
  writeFileSync('live-memory.new', JSON.stringify(bytes));
  renameSync('live-memory.new', 'live-memory.json');
}

if (isMainThread) {
  record();
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  process.on('SIGWINCH', () => collect({ type: 'major', flavor: 'last-resort' }));
  new PerformanceObserver((list) => {
    if (list.getEntries().some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
      setTimeout(record, SWEEP_MS).unref();
  }).observe({ type: 'gc' });
}
