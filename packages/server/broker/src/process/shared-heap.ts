// Keeps clients and stored state together within one part of the heap. On a small node, their two limits add
// up to more, because few nodes need both in full. Stored state cannot be dropped, so it comes first: what it
// takes beyond its part is charged to the total of the clients, and ends their largest calls if necessary.

import { PeriodicTask, type MemoryAccount, type NodeMemory } from '@tidemark/async';
import type { Clock } from '@tidemark/core';

/** The rest of the old generation is for the runtime, Raft, replication and garbage collection. */
const SHARED_PART = 3 / 4;
/** Clients keep this part of the old generation, whatever the settings. */
const MIN_CLIENT_PART = 1 / 3;
export const SHARED_HEAP_CHECK_MS = 250;

export interface SharedHeapOptions {
  readonly clock: Clock;
  readonly memory: NodeMemory;
  /** The limit of V8's old generation. */
  readonly heapBytes: number;
  /** Returns how much of `state.max.bytes` is in use or reserved on this node. */
  readonly stateBytes: () => number;
  readonly onFatal: (cause: unknown) => void;
}

/** Returns the function that ends the watch. */
export function shareHeap({ clock, memory, heapBytes, stateBytes, onFatal }: SharedHeapOptions): () => void {
  const clientBytes = memory.total.heap.maxBytes;
  let account: MemoryAccount | undefined;
  const update = async (): Promise<void> => {
    const leftBytes = Math.max(heapBytes * MIN_CLIENT_PART, heapBytes * SHARED_PART - stateBytes());
    const addedBytes = Math.max(0, Math.ceil(clientBytes - leftBytes)) - (account?.heapBytes ?? 0);
    if (addedBytes < 0) account!.release(-addedBytes);
    else if (addedBytes > 0) await (account ??= memory.open('stored state')).wait(addedBytes);
  };
  const task = new PeriodicTask(clock, SHARED_HEAP_CHECK_MS, update, onFatal);
  return () => {
    void task.close();
    account?.close();
  };
}
