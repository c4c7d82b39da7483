// Divides Node's thread pool, which runs all file operations, LevelDB, compression and the hashing of
// passwords. The `tidemark` command chooses its size, unless UV_THREADPOOL_SIZE is set.

const DEFAULT_THREADS = 4;

/** Returns how many threads the syncs of partitions may occupy: half of the pool, and at least one. */
export function maxPartitionSyncs(environment: NodeJS.ProcessEnv): number {
  // libuv starts one thread if the value is not a number.
  const threads = Number.parseInt(environment['UV_THREADPOOL_SIZE'] ?? String(DEFAULT_THREADS), 10) || 1;
  return Math.max(1, Math.floor(threads / 2));
}
