// The memory that the client listeners of a node share.

import type { NodeMemory } from '@tidemark/async';
import { BufferPool } from '@tidemark/core';
import { ReceiveWindows } from '@tidemark/net';

export class ListenerMemory {
  readonly node: NodeMemory;
  /** The pool in which requests are assembled and responses are framed. */
  readonly buffers: BufferPool;
  /** The flow control windows of gRPC connections, which share a sixteenth of the memory for buffers. */
  readonly windows: ReceiveWindows;

  constructor(node: NodeMemory, buffers = new BufferPool()) {
    this.node = node;
    this.buffers = buffers;
    this.windows = new ReceiveWindows(node.total.buffers.maxBytes / 16);
  }
}
