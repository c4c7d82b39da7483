// Measures the backlog of a consumer group, share group or queue, and collects the evidence for its causes.
import type { JobState } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { pausedDeadLetters } from '../dead-letters/paused-dead-letters.ts';
import { undefinedOnError } from '../operation-context.ts';
import { unstablePartitions } from '../partitions/unstable-partitions.ts';
import { shareControls } from '../queues/queues.ts';
import { backlogCauses } from './backlog-causes.ts';
import type { Backlog, BacklogFacts, PartitionBacklog } from './backlog-types.ts';
import { deadLetterPartitions, groupScope, type GroupScope } from './group-scope.ts';
import { PartialReads, type ReadContext } from './partial-reads.ts';
import { partitionBacklogs } from './partition-backlogs.ts';

/**
 * Limits the search for a failing job that blocks its key to the first jobs of a few partitions. This sample
 * suffices, because the blocked jobs soon become the oldest waiting jobs.
 */
const SAMPLE = { limit: 50, maxBytes: 256 * 1024 };
const SAMPLED_PARTITIONS = 3;

/**
 * Needs DESCRIBE on the group and its topics. Rejects with GROUP_ID_NOT_FOUND, or if the coordinator does not
 * respond.
 */
export async function inspectBacklog(context: ReadContext, groupId: string, nowMs: number): Promise<Backlog> {
  const { admin } = context;
  const reads = new PartialReads(context);
  const scope = await reads.required(`the group ${groupId}`, groupScope(admin, groupId));
  const measured: Pick<BacklogFacts, 'controls' | 'partitions'> =
    scope.kind === 'consumer'
      ? { partitions: await partitionBacklogs(reads, scope) }
      : await shareFacts(reads, scope);
  const { partitions, controls } = measured;
  // A queue without a group counts as read_committed, because its first worker will set that isolation level.
  const waitsForCommits = scope.group === undefined || controls?.isReadCommitted !== false;
  const blocked = partitions
    .filter(({ isAtOpenTransaction }) => waitsForCommits && isAtOpenTransaction === true)
    .map((each) => ({ ...each, highWatermark: each.highWatermark! }));
  const oldestMs = partitions.reduce((min, each) => Math.min(min, each.oldestTimestampMs ?? min), Infinity);
  const facts: BacklogFacts = {
    ...scope,
    ...measured,
    lag: partitions.reduce((sum, { lag }) => sum + lag, 0),
    isUpperBound: partitions.some(({ isUpperBound }) => isUpperBound === true),
    oldestAgeMs: oldestMs === Infinity ? undefined : Math.max(0, nowMs - oldestMs),
    transactions: (await reads.optional('the open transactions', unstablePartitions(admin, blocked))) ?? [],
  };
  return { ...facts, causes: backlogCauses(facts, nowMs), gap: reads.gap };
}

async function shareFacts(reads: PartialReads, scope: GroupScope) {
  const [{ admin }, { groupId }] = [reads, scope];
  const controls = await reads.optional('the settings', shareControls(admin, groupId));
  const [partitions, letters] = await Promise.all([
    partitionBacklogs(reads, scope),
    controls &&
      reads.optional('the dead letters', countDeadLetters(admin, groupId, controls.deadLetterTopic)),
  ]);
  const having = (state: JobState) => partitions.filter(({ jobs }) => jobs !== undefined && jobs[state] > 0);
  const sum = (state: JobState): number => having(state).reduce((total, { jobs }) => total + jobs![state], 0);
  const stuck = having('dead')
    .slice(0, SAMPLED_PARTITIONS)
    .map((each) => ({ ...each, startOffset: 0, lag: each.jobs!.dead }));
  // Errors are ignored here. If the user lacks READ on the topic, failing jobs are still reported as a cause,
  // only without details.
  const failing = undefinedOnError(
    findFailingJob(admin, groupId, having('retrying'), controls?.isOrderedByKey === true),
  );
  const active = scope.kind === 'queue' ? having('active') : [];
  return {
    partitions,
    controls,
    jobs: {
      waiting: sum('waiting'),
      delayed: sum('delayed'),
      active: sum('active'),
      retrying: sum('retrying'),
      dead: letters === undefined ? undefined : letters + sum('dead'),
    },
    failing: await reads.optional('the retrying jobs', failing),
    blockedResult:
      active.length === 0
        ? undefined
        : await reads.optional(
            'the active jobs',
            undefinedOnError(findBlockedResult(admin, groupId, active)),
          ),
    pausedDeadLetters: await reads.optional(
      'the paused dead letters',
      pausedDeadLetters(admin, groupId, stuck),
    ),
  };
}

async function findBlockedResult(
  admin: Admin,
  groupId: string,
  partitions: readonly PartitionBacklog[],
): Promise<BacklogFacts['blockedResult']> {
  const sampled = partitions
    .slice(0, SAMPLED_PARTITIONS)
    .map(({ topic, partition }) => ({ topic, partition }));
  const active = await admin.queues.listJobsIn(groupId, 'active', sampled, SAMPLE);
  return active.find(({ blockedBy }) => blockedBy !== undefined);
}

async function countDeadLetters(admin: Admin, groupId: string, topic: string | undefined): Promise<number> {
  const partitions = await deadLetterPartitions(admin, groupId, topic);
  const counts = await Promise.all(
    partitions.map((each) => admin.groups.listDeadLetters(each, { maxCount: 0 })),
  );
  return counts.reduce((sum, { openCount }) => sum + openCount, 0);
}

async function findFailingJob(
  admin: Admin,
  groupId: string,
  partitions: readonly PartitionBacklog[],
  isOrderedByKey: boolean,
): Promise<BacklogFacts['failing']> {
  const sampled = partitions
    .toSorted((one, other) => other.jobs!.waiting - one.jobs!.waiting)
    .slice(0, SAMPLED_PARTITIONS)
    .map(({ topic, partition }) => ({ topic, partition }));
  const retrying = await admin.queues.listJobsIn(groupId, 'retrying', sampled, SAMPLE);
  const keyed = retrying.filter(({ key }) => isOrderedByKey && key !== undefined);
  const waiting =
    keyed.length === 0 ? [] : await admin.queues.listJobsIn(groupId, 'waiting', sampled, SAMPLE);
  const blocking = keyed.find(({ key, record: { topic, partition } }) =>
    waiting.some(
      (job) => job.key === key && job.record.topic === topic && job.record.partition === partition,
    ),
  );
  const job = blocking ?? retrying[0];
  return job && { job, blocksKey: blocking !== undefined };
}
