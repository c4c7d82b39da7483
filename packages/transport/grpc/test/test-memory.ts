// The memory of a listener in a test, with its charges as plain numbers.

import { NodeMemory } from '@tidemark/async';
import type { BufferPool, Clock } from '@tidemark/core';
import { ListenerMemory } from '@tidemark/grpc';
import { NATIVE_BYTES } from '../src/server/connection-memory.ts';

const clock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

export class TestMemory extends ListenerMemory {
  constructor(bufferBytes: number, buffers?: BufferPool, heapBytes = 100_000_000) {
    super(new NodeMemory(clock, { heapBytes, bufferBytes }), buffers);
  }

  get heapBytes(): number {
    return this.node.total.heap.usedBytes;
  }

  get bufferBytes(): number {
    return this.node.total.buffers.usedBytes;
  }

  /** The buffers without the native memory of sessions and streams. */
  get messageBytes(): number {
    let bytes = this.bufferBytes;
    for (const owner of this.node.owners.values()) {
      for (const connection of owner.children) {
        bytes -= Math.min(connection.bufferBytes, NATIVE_BYTES.session);
        for (const call of connection.children) bytes -= Math.min(call.bufferBytes, NATIVE_BYTES.stream);
      }
    }
    return bytes;
  }

  /** The number of connections and calls that were refused or ended. */
  get shortageCount(): number {
    const { refusedCounts, endedCounts } = this.node;
    return refusedCounts.heap + refusedCounts.buffers + endedCounts.heap + endedCounts.buffers;
  }
}
