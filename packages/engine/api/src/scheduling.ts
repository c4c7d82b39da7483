// How the work of a client is presented to the node's `WorkScheduler`, in every protocol.

import { LongWork, type Flow, type WorkScheduler } from '@tidemark/async';
import { ownerOf, type Caller } from './access/caller.ts';

/**
 * A stream's message with this many partitions takes a separate turn for each of its steps, such as decoding,
 * appending, reading and encoding.
 */
export const MIN_LONG_PARTITIONS = 1_000;

/** Requests and streams that keep or finish what a client holds, by their names in either protocol. */
const URGENT = new Set([
  'CommitOffsets',
  'ConsumerGroupHeartbeat',
  'EndTxn',
  'Heartbeat',
  'LeaveGroup',
  'OffsetCommit',
  'ShareAcknowledge',
  'ShareGroupHeartbeat',
  'TxnHeartbeat',
  'TxnOffsetCommit',
  // During a rebalance, these take the place of a member's heartbeats.
  'JoinGroup',
  'SyncGroup',
  // After their first message, these streams carry acknowledgements, results, renewals and heartbeats.
  'ConsumeRecords',
  'ProcessJobs',
  'ShareFetch',
  'ShareGroupHeartbeatStream',
  'ShareStream',
  // A message of ForwardCalls only hands its calls to the scheduler, where each has its own priority.
  'ForwardCalls',
  // A node that fails its health checks under load would be restarted, or lose its clients to the others.
  'Check',
]);

/** Returns true if the request, or the later messages of the stream, have the priority `urgent`. */
export const isUrgent = (name: string): boolean => URGENT.has(name);

/** Callers without a connection, whose calls another node has forwarded, are told apart by client ID. */
export const flowOf = (caller: Caller): Flow => ({
  owner: ownerOf(caller),
  lane: caller.connection ?? caller.clientId,
});

/** Returns the means to spread the work for one request of `caller` over turns of the event loop. */
export const longWork = ({ scheduler }: { readonly scheduler: WorkScheduler }, caller: Caller): LongWork =>
  new LongWork(scheduler, flowOf(caller));
