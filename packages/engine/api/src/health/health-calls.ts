// The RPCs between nodes that check the health of the cluster. Nodes send them on demand, not periodically.

import { listOf, struct, type CodecValue, type FieldCodec } from '@tidemark/codec';
import { isFailure, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { callPeer } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';
import { lostJournalCodec, nodeReportCodec, retiredLogCodec, wholeNumber } from './node-report.ts';

const reportRequestCodec = struct({
  running: listOf(wholeNumber),
  /** IDs of the nodes that the controller already considers dead. */
  suspected: listOf(wholeNumber),
  /** Timeout for each check of a running node. */
  waitMs: wholeNumber,
});
export type ReportRequest = CodecValue<typeof reportRequestCodec>;

const emptyCodec = struct<object>({});

export const REPORT = {
  kind: requestKinds.healthReport,
  request: reportRequestCodec,
  response: () => nodeReportCodec,
};

const findingsCall = <Finding>(kind: number, codec: FieldCodec<Finding>) => ({
  kind,
  request: emptyCodec,
  response: () => listOf(codec),
});
export type FindingsCall<Finding> = ReturnType<typeof findingsCall<Finding>>;

export const RETIRED_LOGS = findingsCall(requestKinds.retiredLogs, retiredLogCodec);
export const LOST_JOURNALS = findingsCall(requestKinds.lostJournals, lostJournalCodec);
export const PING = { kind: requestKinds.healthPing, request: emptyCodec, response: () => emptyCodec };

/**
 * Timeout for checks of a node that is already considered dead. These checks only look for the cause of the
 * failure, so they must not delay the response much.
 */
export const SUSPECTED_WAIT_MS = 250;

/** Resolves with whether the node responds. A node that is still starting does not know the call yet. */
export async function ping({ metadata }: NodeContext, nodeId: number, timeoutMs: number): Promise<boolean> {
  const response = await callPeer(metadata.peerRequests, { ...PING, timeoutMs }, nodeId as BrokerId, {});
  return !isFailure(response) || response.error === 'UNSUPPORTED_VERSION';
}
