// The RPCs between nodes that check the health of the cluster. Nodes send them on demand, not periodically.

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import { isFailure, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { callPeer } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';
import { nodeReportCodec, wholeNumber } from './node-report.ts';

const reportRequestCodec = struct({
  running: listOf(wholeNumber),
  /** IDs of the nodes that the controller already considers dead. */
  suspected: listOf(wholeNumber),
  /** Timeout for each check of a running node. */
  waitMs: wholeNumber,
});
export type ReportRequest = CodecValue<typeof reportRequestCodec>;

const pongCodec = struct({ wallMs: wholeNumber });

export const REPORT = {
  kind: requestKinds.healthReport,
  request: reportRequestCodec,
  response: () => nodeReportCodec,
};
export const PING = { kind: requestKinds.healthPing, request: struct<object>({}), response: () => pongCodec };

/**
 * Timeout for checks of a node that is already considered dead. These checks only look for the cause of the
 * failure, so they must not delay the response much.
 */
export const SUSPECTED_WAIT_MS = 250;

export interface Pong {
  /**
   * How far the other node's clock is ahead of this node's (negative if behind), counting only the difference
   * that the round trip cannot explain. Undefined while the other node is starting.
   */
  readonly clockOffsetMs: number | undefined;
}

/** Resolves with undefined if the node does not respond. */
export async function ping(
  { clock, metadata }: NodeContext,
  nodeId: number,
  timeoutMs: number,
): Promise<Pong | undefined> {
  const sentMs = clock.wallMs();
  const response = await callPeer(metadata.peerRequests, { ...PING, timeoutMs }, nodeId as BrokerId, {});
  if (isFailure(response))
    return response.error === 'UNSUPPORTED_VERSION' ? { clockOffsetMs: undefined } : undefined;
  // The other node read its clock at an unknown moment during the call. Comparing with the nearest local time
  // in that interval ensures that a slow call is never mistaken for a clock offset.
  const nearestMs = Math.min(Math.max(response.wallMs, sentMs), clock.wallMs());
  return { clockOffsetMs: response.wallMs - nearestMs };
}
