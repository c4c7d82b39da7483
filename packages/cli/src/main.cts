#!/usr/bin/env node
// The entry point of the `tidemark` command: enlarges Node's thread pool for a server, and then runs the
// command. The pool gets its size at its first use, which can be the loading of an ES module. So this file is
// CommonJS, and imports nothing earlier.

/**
 * Half of the threads may sync partitions. Eight syncs of 2 ms at a time use up the IOPS of a cloud volume.
 */
const SERVER_THREADS = 16;
/** Node's own exit code for a top-level `await` that never settles. */
const UNSETTLED_EXIT = 13;

// A preloaded module may have started the pool. The server relies on the variable, so it must not claim more
// threads than there are.
const hasPreload = /(^|\s)(-r|--require|--import|--(experimental-)?loader)\b/.test(
  [...process.execArgv, process.env['NODE_OPTIONS']].join(' '),
);
if (!hasPreload && (process.argv[2] === 'server' || process.argv[2] === 'dev'))
  process.env['UV_THREADPOOL_SIZE'] ??= String(SERVER_THREADS);

// Every command ends with `process.exit`, which does not emit this event.
process.once('beforeExit', () => (process.exitCode = UNSETTLED_EXIT));
void import('./run-process.ts');
