// Gives a server in a small container a smaller heap than Node does, so that its buffers fit beside it.

const MIB = 1024 * 1024;
/** Memory that a server needs in addition to V8's old generation; see docs/reference/memory.md. */
const OTHER_MIB = 640;
const MIN_HEAP_MIB = 256;
const MAX_HEAP_MIB = 4096;

/** Node's own rule for `--max-old-space-size`. */
const usualHeapMib = (limitBytes: number): number =>
  Math.min(MAX_HEAP_MIB, Math.max(MIN_HEAP_MIB, Math.floor(limitBytes / MIB / 2)));

/** `--max-old-space-size` for a server that may use `limitBytes` in total. */
export const serverHeapMib = (limitBytes: number): number =>
  Math.min(usualHeapMib(limitBytes), Math.max(MIN_HEAP_MIB, Math.floor(limitBytes / MIB) - OTHER_MIB));

export const isHeapLimitGiven = (): boolean =>
  /--max[-_]old[-_]space[-_]size/.test([...process.execArgv, process.env['NODE_OPTIONS']].join(' '));

/**
 * Restarts the server with a lower heap limit if its container needs one. The limit of a running process
 * cannot change, so `execve` replaces the process, which keeps its ID and standard streams. This requires
 * Node 22.15, and is skipped if it would close an IPC channel to the parent. Call it before opening any file
 * or socket.
 */
export function restartWithSmallerHeap(): void {
  const { execve } = process as { execve?: (file: string, args: string[], env: NodeJS.ProcessEnv) => never };
  const limitBytes = process.constrainedMemory() || Infinity;
  const heapMib = serverHeapMib(limitBytes);
  if (heapMib === usualHeapMib(limitBytes) || isHeapLimitGiven() || process.connected) return;
  const { execPath, execArgv, argv, env } = process;
  // The shell's `--config <(command)` passes a descriptor, which the new process would not have.
  if (argv.some((word) => word.includes('/fd/'))) return;
  execve?.(execPath, [execPath, ...execArgv, `--max-old-space-size=${heapMib}`, ...argv.slice(1)], env);
}
