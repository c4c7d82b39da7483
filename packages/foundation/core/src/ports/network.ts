// Network: one-way messages between nodes. Messages may be lost, duplicated and reordered across reconnects,
// so protocols must retry and deduplicate. Within one connection, messages of a lane arrive in order and at
// most once.

import type { Brand } from '../ids.ts';

/** `node.id` of a process in any role. */
export type NodeId = Brand<number, 'NodeId'>;

/**
 * `control` is for Raft, probes and heartbeats, and carries nothing that clients can multiply. `bulk` is for
 * replication, `calls` for small requests and responses, and `large-calls` for large ones. The lanes do not
 * block each other, and there is no order between them.
 */
export type NetworkLane = 'control' | BulkLane;
export type BulkLane = 'bulk' | 'calls' | 'large-calls';

export interface NetworkMessage {
  readonly from: NodeId;
  /**
   * The bytes of the message. They may come from a `BufferPool`, so the receiver must retain or copy them to
   * use them after its callback has returned.
   */
  readonly payload: Uint8Array;
}

export interface Network {
  /** The node id of the sender. */
  readonly self: NodeId;
  /**
   * Queues the message for delivery in the `control` lane. Never blocks, and never throws for an unreachable
   * peer. Returns false if the message was dropped immediately (unknown peer, or the lane's queue for the
   * peer would exceed its limit). The sender may reuse its buffer immediately.
   */
  send(to: NodeId, payload: Uint8Array): boolean;
  /**
   * Like `send`, by default in the `bulk` lane, for a message that consists of these parts. The sender must
   * not change them afterwards, but may release them.
   */
  sendBulk(to: NodeId, parts: readonly Uint8Array[], lane?: BulkLane): boolean;
  /**
   * Like `send`, but sends to the process at `endpoint` instead of the node's usual address. This method is
   * meant for rare messages. A network that finds nodes without addresses does not implement it.
   */
  sendAt?(to: NodeId, endpoint: PeerEndpoint, payload: Uint8Array): boolean;
  /** Sets the receiver of this node's messages. Called in arrival order, never during `send`. */
  onMessage(receiver: (message: NetworkMessage) => void): void;
  /**
   * Sets the listener for parts of a message that is still incomplete. On a slow link, one message can take
   * longer than a timeout, and its sender's keep-alive messages wait behind it. The message may still be
   * lost.
   */
  onArriving?(listener: (from: NodeId, firstByte: number) => void): void;
  /**
   * Sets the listener for refused connections. A host refuses connections when the peer's process has ended.
   * The listener is called for every attempt, so repeatedly while messages are sent to that peer. Slow,
   * frozen or partitioned peers do not refuse connections, and not every network detects refused connections.
   * Treat this as a hint that safety must not depend on.
   */
  onRefused?(listener: (peer: NodeId) => void): void;
  /** After this nothing is sent or received. */
  close(): Promise<void>;
}

/** Where other nodes connect to a node. */
export interface PeerEndpoint {
  readonly host: string;
  readonly port: number;
}
