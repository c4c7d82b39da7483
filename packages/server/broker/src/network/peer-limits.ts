// Size limits for messages between nodes. The send queue and the receiving listener must accept every message
// that a leader can create, regardless of the limits for clients. A rejected message would be recreated and
// rejected forever, and the follower would never catch up.

import { brokerConfigs, type BrokerConfig } from '@tidemark/config';

const MIB = 1024 * 1024;
/** Default limit for the queue to one node, in bytes. Larger messages raise it. */
const USUAL_QUEUE_BYTES = 64 * MIB;
/** Generous estimate for the size of a message without its batches, in bytes. */
const FRAME_BYTES = MIB;

/**
 * Maximum size of a message between nodes, in bytes. A message ends with the read that fills it. Each read
 * returns at least one batch, which can be as large as the largest produce request.
 */
export function largestPeerMessageBytes(config: BrokerConfig): number {
  const name = 'socket.request.max.bytes';
  // Never assume less than the setting's default: other nodes may have a higher limit than this node, and
  // stored batches may predate a lowering of the limit.
  return peerMessageBytes(config, Math.max(Number(brokerConfigs.specs[name].default), config.get(name)));
}

/** Maximum size of a message with batches of up to `batchBytes`, in bytes. */
export function peerMessageBytes(config: BrokerConfig, batchBytes: number): number {
  const largestReadBytes = Math.max(config.get('replica.fetch.max.bytes'), batchBytes);
  return config.get('replica.fetch.response.max.bytes') + largestReadBytes + FRAME_BYTES;
}

/**
 * Limit for the queue to one node and lane, in bytes. Messages above it are dropped, and the protocols above
 * send them again.
 */
export function peerQueueBytes(config: BrokerConfig): number {
  return Math.max(USUAL_QUEUE_BYTES, largestPeerMessageBytes(config));
}
