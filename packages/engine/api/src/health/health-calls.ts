// The calls between nodes that check the health of the cluster. Nodes send them only while it is requested.

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import { isFailure, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { callPeer } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';
import { nodeReportCodec, wholeNumber } from './node-report.ts';

const reportRequestCodec = struct({
  running: listOf(wholeNumber),
  /** The nodes that the controller already takes for dead. */
  suspected: listOf(wholeNumber),
  /** The time for each check of a running node. */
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

/** A suspected node is checked only to find the cause, so it may hardly delay the response. */
export const SUSPECTED_WAIT_MS = 250;

export interface Pong {
  /** How far the clock of the other node is ahead at least. Undefined while that node starts. */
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
  // The other node has read its clock at some time during the call, so a slow call never looks like an offset.
  const nearestMs = Math.min(Math.max(response.wallMs, sentMs), clock.wallMs());
  return { clockOffsetMs: response.wallMs - nearestMs };
}
