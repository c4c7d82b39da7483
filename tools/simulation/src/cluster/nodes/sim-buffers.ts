// The buffer pool of a simulated node. Even small batches are pooled, and freed buffers are overwritten, so
// that a use after release damages a batch or violates an invariant.

import { BufferPool, invariant, releaseBytes, retainBytes, type Network } from '@tidemark/core';
import { peerChannels } from '@tidemark/quorum';
import { BATCH_HEADER_BYTES } from '@tidemark/record';

/** Other channels unpool their messages, so each of them costs an allocation. */
const POOLED_ONE_IN = 16;
/** The value with which `BufferPoolOptions.poison` overwrites a freed buffer. */
const POISON = 0xdb;

export const simulatedBufferPool = (): BufferPool =>
  new BufferPool({ minPooledBytes: BATCH_HEADER_BYTES, maxIdleBytes: 1024 * 1024, poison: true });

/** Delivers messages in pooled buffers and retains sent ones, like the TCP network. */
export function pooledNetwork(network: Network, buffers: BufferPool): Network {
  let count = 0;
  return {
    ...network,
    sendBulk: (to, parts, lane) => {
      for (const part of parts) if (retainBytes(part)) releaseBytes(part);
      // Small batches are copied into their message, so only the content shows that they were freed before. A
      // follower would reject them and fetch again, which no other checker notices.
      invariant(!parts.some(containsFreedBatch), 'a freed buffer is not sent');
      return network.sendBulk(to, parts, lane);
    },
    onMessage: (receiver) =>
      network.onMessage((message) => {
        if (message.payload[0] !== peerChannels.replica && ++count % POOLED_ONE_IN !== 0) {
          receiver(message);
          return;
        }
        const payload = buffers.copy(message.payload);
        receiver({ from: message.from, payload });
        releaseBytes(payload);
      }),
  };
}

function containsFreedBatch(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(POISON); at >= 0; at = bytes.indexOf(POISON, at + 1)) {
    let end = at;
    while (bytes[end] === POISON) end++;
    if (end - at >= BATCH_HEADER_BYTES) return true;
  }
  return false;
}
