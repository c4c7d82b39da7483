// Collects the reports of all nodes. A survey ends within the timeout of its request, and does not wait for
// a node that is known to be dead.

import { withTimeout } from '@tidemark/async';
import { NO_LEADER } from '@tidemark/controller';
import { isFailure, type BrokerId, type NodeId } from '@tidemark/core';
import { brokerCalls, callPeer } from '@tidemark/replica';
import { isBrokerContext, type NodeContext } from '../node-context.ts';
import {
  LOST_JOURNALS,
  PING,
  REPORT,
  RETIRED_LOGS,
  type FindingsCall,
  type ReportRequest,
} from './health-calls.ts';
import { MAX_NAMED } from './health-reason.ts';
import { inspectNode } from './inspect-node.ts';
import type { ClusterSurvey, LostJournalReport, RetiredLogReport } from './node-report.ts';
import { settingsOfFirstRelease } from './shared-settings.ts';

/**
 * Maximum timeout of one check. It allows for a lost SYN, which is retransmitted after a second, and for a
 * TLS handshake over a long distance.
 */
const MAX_WAIT_MS = 2_000;
/**
 * Timeout for a node's whole report, as a multiple of the timeout of the checks that the node runs for it.
 */
const REPORT_WAITS = 1.5;
export const MAX_SURVEY_MS = MAX_WAIT_MS * REPORT_WAITS;
/** The most retired logs that a broker reports. */
const MAX_RETIRED_LOGS = 10_000;

/** Responds to the surveys of other nodes, and lets the controller use the reports of brokers of 0.1.0. */
export function serveSurveys(context: NodeContext): void {
  const { self, clock, metadata } = context;
  const calls = { self, clock, requests: metadata.peerRequests, image: () => metadata.image };
  brokerCalls(calls, {
    ...PING,
    timeoutMs: MAX_WAIT_MS,
    handle: () => Promise.resolve({}),
  });
  brokerCalls(calls, {
    ...REPORT,
    timeoutMs: MAX_WAIT_MS,
    handle: (request) => inspectNode(context, request),
  });
  metadata.askFirstReleaseWith(async (broker) => {
    const request = { running: [], suspected: [], waitMs: MAX_WAIT_MS };
    const report = await callPeer(
      metadata.peerRequests,
      { ...REPORT, timeoutMs: MAX_SURVEY_MS },
      broker,
      request,
    );
    return isFailure(report) ? undefined : settingsOfFirstRelease(report);
  });
  brokerCalls(calls, {
    ...RETIRED_LOGS,
    timeoutMs: MAX_WAIT_MS,
    handle: () => Promise.resolve(ownRetiredLogs(context)),
  });
  brokerCalls(calls, { ...LOST_JOURNALS, timeoutMs: MAX_WAIT_MS, handle: () => ownLostJournal(context) });
}

function ownRetiredLogs({ self, metadata: { image }, replicas }: NodeContext): readonly RetiredLogReport[] {
  return (replicas?.retiredLogs ?? [])
    .filter(
      ({ topicId, partition }) => image.topicById(topicId)?.partitions.at(partition)?.leader === NO_LEADER,
    )
    .slice(0, MAX_RETIRED_LOGS)
    .map(({ topicId, partition, logEndOffset }) => ({ brokerId: self, topicId, partition, logEndOffset }));
}

async function ownLostJournal(context: NodeContext): Promise<readonly LostJournalReport[]> {
  const names = isBrokerContext(context) ? await context.lostJournal.partitions() : [];
  if (names.length === 0) return [];
  return [{ brokerId: context.self, count: names.length, first: names.slice(0, MAX_NAMED) }];
}

/** Collects findings that need a call of their own, because the format of a node's report is fixed. */
async function collect<Finding>(
  context: NodeContext,
  { running, waitMs }: ReportRequest,
  call: FindingsCall<Finding>,
  own: (context: NodeContext) => readonly Finding[] | Promise<readonly Finding[]>,
): Promise<readonly Finding[]> {
  const { self, clock, metadata } = context;
  const responses = await Promise.all(
    running.map(async (id) => {
      if (id === self)
        return withTimeout(
          clock,
          waitMs,
          () => own(context),
          () => [],
        );
      const response = await callPeer(
        metadata.peerRequests,
        { ...call, timeoutMs: waitMs },
        id as BrokerId,
        {},
      );
      return isFailure(response) ? [] : response;
    }),
  );
  return responses.flat();
}

function reportRequest({ self, metadata }: NodeContext, timeoutMs: number): ReportRequest {
  const { image, quorum, reachability } = metadata;
  const known = new Set<number>([
    self,
    ...image.brokers().map(({ id }) => id),
    ...quorum.voters.map(({ nodeId }) => nodeId),
  ]);
  const ids = [...known].sort((one, other) => one - other);
  const suspected = ids.filter((id) => reachability.isDown(id as NodeId));
  return {
    running: ids.filter((id) => !suspected.includes(id)),
    suspected,
    waitMs: Math.min(MAX_WAIT_MS, Math.ceil(timeoutMs / 2)),
  };
}

export async function surveyCluster(context: NodeContext, timeoutMs: number): Promise<ClusterSurvey> {
  const request = reportRequest(context, timeoutMs);
  const { self, metadata } = context;
  const call = { ...REPORT, timeoutMs: request.waitMs * REPORT_WAITS };
  const reporting = Promise.all(
    request.running.map(async (id) => {
      if (id === self) return [await inspectNode(context, request)];
      const report = await callPeer(metadata.peerRequests, call, id as BrokerId, request);
      return isFailure(report) ? [] : [report];
    }),
  );
  const { image } = metadata;
  const [reports, retiredLogs, lostJournals] = await Promise.all([
    reporting,
    image.index.leaderless.size > 0 ? collect(context, request, RETIRED_LOGS, ownRetiredLogs) : [],
    image.allows('journal') ? collect(context, request, LOST_JOURNALS, ownLostJournal) : [],
  ]);
  return { reports: reports.flat(), retiredLogs, lostJournals };
}
