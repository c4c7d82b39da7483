// Collects the problems that brokers have with the object store, for the health of the cluster. Contract: it
// waits for no broker for longer than a second, even if the store hangs.

import { integer, listOf, struct, text, type FieldCodec } from '@tidemark/codec';
import { isFailure, MAX_INT32, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, callPeer, type CallContext } from '@tidemark/replica';

const ACTIVITIES = [
  'access',
  'upload',
  'read',
  'deletion',
  'ownership',
  'inventory',
  'backup',
  'held-back',
  'omission',
  'credentials',
  'restore',
] as const;

export interface TieringProblem {
  readonly activity: (typeof ACTIVITIES)[number];
  /** Empty if unknown. */
  readonly topic: string;
  readonly cause: string;
}

/** The first of `count` problems that a broker has with one activity. */
export interface TieringReport extends TieringProblem {
  readonly brokerId: BrokerId;
  readonly count: number;
}

const MAX_CAUSE_LENGTH = 1_000;

const reportsCodec = listOf(
  struct<TieringReport>({
    activity: text as FieldCodec<TieringProblem['activity']>,
    topic: text,
    cause: text,
    brokerId: integer<BrokerId>(MAX_INT32),
    count: integer<number>(MAX_INT32),
  }),
);
const CALL = {
  kind: requestKinds.tieringProblems,
  timeoutMs: 1_000,
  request: struct<object>({}),
  response: () => reportsCodec,
};

function summarize(brokerId: BrokerId, problems: readonly TieringProblem[]): readonly TieringReport[] {
  return ACTIVITIES.flatMap((activity) => {
    const found = problems.filter((each) => each.activity === activity);
    return found.slice(0, 1).map(({ topic, cause }) => ({
      activity,
      topic,
      cause: cause.slice(0, MAX_CAUSE_LENGTH),
      brokerId,
      count: found.length,
    }));
  });
}

export function serveTieringProblems(
  context: CallContext,
  problems: () => Promise<readonly TieringProblem[]>,
): void {
  brokerCalls(context, { ...CALL, handle: async () => summarize(context.self, await problems()) });
}

/**
 * Collects the tiering problems of all brokers. Also works on nodes without the broker role. Leaves out
 * brokers that do not respond.
 */
export async function collectTieringProblems(
  { self, requests, image }: Omit<CallContext, 'clock'>,
  own: Promise<readonly TieringProblem[]> | undefined,
): Promise<readonly TieringReport[]> {
  const others = image()
    .brokers()
    .filter(({ id, fenced }) => id !== self && !fenced);
  const [problems = [], responses] = await Promise.all([
    own,
    Promise.all(others.map(({ id }) => callPeer(requests, CALL, id, {}))),
  ]);
  return [...summarize(self, problems), ...responses.flatMap((each) => (isFailure(each) ? [] : each))].sort(
    (one, other) => one.brokerId - other.brokerId,
  );
}
