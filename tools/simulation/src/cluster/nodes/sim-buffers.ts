// The buffer pool of a simulated node. Even small batches are pooled, and freed buffers are overwritten, so
// that a use after release damages a batch or violates an invariant.

import { BufferPool, releaseBytes, retainBytes, type Network } from '@tidemark/core';
import { peerChannels } from '@tidemark/quorum';
import { BATCH_HEADER_BYTES } from '@tidemark/record';

/** Other channels unpool their messages, so each of them costs an allocation. */
const POOLED_ONE_IN = 16;

export const simulatedBufferPool = (): BufferPool =>
  new BufferPool({ minPooledBytes: BATCH_HEADER_BYTES, maxIdleBytes: 1024 * 1024, poison: true });

/** Delivers messages in pooled buffers and retains sent ones, like the TCP network. */
export function pooledNetwork(network: Network, buffers: BufferPool): Network {
  let count = 0;
  return {
    ...network,
    sendBulk: (to, parts, lane) => {
      for (const part of parts) if (retainBytes(part)) releaseBytes(part);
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
