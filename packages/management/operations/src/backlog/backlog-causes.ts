// Says why a group or queue is behind. Pure functions.
import { memberName } from '../groups/group-diagnosis.ts';
import { formatPartition, formatPartitions, formatRecordAddress } from '../partitions/partition-names.ts';
import type { BacklogCause, BacklogFacts } from './backlog-types.ts';

type Rule = (facts: BacklogFacts, nowMs: number) => BacklogCause | undefined;

/**
 * A wait counts as slow from this duration on. Shorter waits are normal, because consumers commit and
 * transactions end only every few seconds.
 */
const SLOW_MS = 30_000;
const BUSY_MS = 1_000;
const MAX_QUOTED_LENGTH = 200;
const REBALANCE_STATES = ['PreparingRebalance', 'CompletingRebalance', 'Assigning', 'Reconciling'];

const shortened = (text: string): string =>
  text.length > MAX_QUOTED_LENGTH ? `${text.slice(0, MAX_QUOTED_LENGTH)}…` : text;

const noLeader: Rule = ({ partitions }) => {
  const offline = partitions.filter(({ leaderId }) => leaderId < 0);
  if (offline.length === 0) return undefined;
  const detail = `The records of ${shortened(formatPartitions(offline))} cannot be read or counted. Start a broker that has an in-sync replica.`;
  return { type: 'no-leader', title: 'Partition without a leader', detail, topic: offline[0]!.topic };
};

const paused: Rule = ({ controls }) =>
  controls?.isPaused === true
    ? { type: 'paused', title: 'Paused', detail: 'Workers get no jobs until you resume the delivery.' }
    : undefined;

const noMembers: Rule = ({ kind, group, lag }) => {
  if (lag === 0 || (group?.members.length ?? 0) > 0) return undefined;
  const member = kind === 'consumer' ? 'consumer' : 'worker';
  const detail =
    kind === 'consumer' && group?.protocolType === ''
      ? 'The group has no members. Start a consumer. Consumers that choose their own partitions are not visible here.'
      : `No ${member} is connected. Start one, or check that your ${member}s can reach the cluster and use this name.`;
  return { type: 'no-members', title: `No ${member}s`, detail };
};

const rebalance: Rule = ({ group, lag }) => {
  if (lag === 0 || group === undefined || !REBALANCE_STATES.includes(group.state)) return undefined;
  const awaited = group.members.filter((member) => member.awaited).map(memberName);
  const wait =
    awaited.length === 0
      ? ''
      : ` The group waits for ${shortened(awaited.join(', '))}. A stopped member is removed when its session ends.`;
  return {
    type: 'rebalance',
    title: 'Rebalancing',
    detail: `Partitions are not read while they move between members.${wait}`,
  };
};

const unreadTopic: Rule = ({ group, partitions }) => {
  if (group?.state !== 'Stable') return undefined;
  const read = new Set(
    group.members.flatMap((member) => [
      ...(member.topics ?? []),
      ...member.partitions.map(({ topic }) => topic),
    ]),
  );
  const topic = partitions.find((each) => each.lag > 0 && !read.has(each.topic))?.topic;
  if (topic === undefined || read.size === 0) return undefined;
  const detail = `No member subscribes to ${topic}. If the group no longer needs the topic, delete its offsets.`;
  return { type: 'unread-topic', title: 'Topic not read', detail, topic };
};

const openTransaction: Rule = ({ transactions, partitions }, nowMs) => {
  const behind = new Set(
    partitions.filter(({ lag, jobs }) => (jobs?.waiting ?? lag) > 0).map(formatPartition),
  );
  const blocked = transactions.find(
    (each) =>
      behind.has(formatPartition(each)) || nowMs - (each.transaction?.sinceTimestampMs ?? nowMs) >= SLOW_MS,
  );
  if (blocked === undefined) return undefined;
  const transactionalId = blocked.transaction?.transactionalId;
  const name =
    transactionalId === undefined ? 'A transaction' : `The transaction ${shortened(transactionalId)}`;
  const detail = `${name} is open at offset ${blocked.lastStableOffset} of ${formatPartition(blocked)}. With read_committed, later records wait until it is committed or aborted.`;
  return { type: 'open-transaction', title: 'Open transaction', detail, transactionalId };
};

const pausedDeadLetters: Rule = ({ pausedDeadLetters: [first] = [], controls }) =>
  first && {
    type: 'paused-dead-letters',
    title: 'Dead letters paused',
    topic: controls?.deadLetterTopic,
    detail: `Failed jobs stay in ${formatPartition(first)} until their dead letters can be written: ${first.message}`,
  };

const blockedResults: Rule = ({ blockedResult: job }) =>
  job?.blockedBy === undefined
    ? undefined
    : {
        type: 'blocked-results',
        title: 'Results blocked',
        detail: `Job ${job.id} has succeeded, but stays active until its result can be stored: ${shortened(job.blockedBy)}`,
      };

const failingJobs: Rule = ({ kind, jobs, failing }) => {
  if (jobs === undefined || jobs.retrying === 0) return undefined;
  const lastError = failing?.job.lastError?.split('\n')[0];
  const error = lastError === undefined ? '' : ` Last error: ${shortened(lastError)}`;
  if (failing?.blocksKey !== true)
    return {
      type: 'retries',
      title: 'Failing jobs',
      detail: `Jobs have failed and wait for their next attempt.${error}`,
    };
  const { key = '', attempts, id } = failing.job;
  const { topic, partition, offset } = failing.job.record;
  const record = { topic, partition, offset };
  const detail = `Jobs with the key "${shortened(key)}" run in order. They wait for job ${id}, which has failed ${attempts === 1 ? 'once' : `${attempts} times`}.${error}`;
  return {
    type: 'failing-key',
    title: 'Failing key',
    detail,
    record,
    ...(kind === 'queue' && { jobId: id }),
  };
};

const rateLimit: Rule = ({ controls, jobs }) => {
  if (controls?.rateLimit == null || jobs?.waiting === 0) return undefined;
  const { max, perMs } = controls.rateLimit;
  return {
    type: 'rate-limit',
    title: 'Rate limit',
    detail: `All workers together get at most ${max} ${max === 1 ? 'job' : 'jobs'} per ${perMs / 1_000} s.`,
  };
};

const maxActive: Rule = ({ controls, jobs }) => {
  const max = controls?.maxActive ?? Infinity;
  if (jobs === undefined || jobs.waiting === 0 || jobs.active < max) return undefined;
  return {
    type: 'max-active',
    title: 'Concurrency limit',
    detail: `All workers together run at most ${max} ${max === 1 ? 'job' : 'jobs'} at a time. More workers do not help.`,
  };
};

const busy: Rule = ({ jobs, controls, oldestAgeMs = 0 }) => {
  if (jobs === undefined || jobs.active === 0 || oldestAgeMs < BUSY_MS) return undefined;
  const order = controls?.isOrderedByKey === true ? ' Jobs with the same key always run one at a time.' : '';
  return {
    type: 'busy',
    title: 'Workers busy',
    detail: `Jobs wait for the active ones. Check that these do not hang, then add workers or raise their concurrency.${order}`,
  };
};

const slow: Rule = ({ kind, partitions, oldestAgeMs = 0 }, nowMs) => {
  if (oldestAgeMs < SLOW_MS) return undefined;
  if (kind !== 'consumer')
    return {
      type: 'slow',
      title: 'Workers idle',
      detail:
        'Workers are connected, but have no jobs. Check their logs. A killed worker is listed until its session ends.',
    };
  const [oldest] = partitions.toSorted(
    (one, other) => (one.oldestTimestampMs ?? nowMs) - (other.oldestTimestampMs ?? nowMs),
  );
  const record = { topic: oldest!.topic, partition: oldest!.partition, offset: oldest!.nextOffset! };
  const detail = `The oldest waiting record is ${formatRecordAddress(record)}. If it stays the same, its consumer fails, hangs or does not commit. Otherwise, add consumers.`;
  return { type: 'slow', title: 'Slow consumers', detail, record };
};

const OBSTACLES = [
  noLeader,
  paused,
  noMembers,
  rebalance,
  unreadTopic,
  openTransaction,
  pausedDeadLetters,
  blockedResults,
  failingJobs,
];
/**
 * Bottlenecks are inferred, so only the first one is reported, and only if no obstacle explains the waiting
 * records.
 */
const BOTTLENECKS = [maxActive, rateLimit, busy, slow];

export function backlogCauses(facts: BacklogFacts, nowMs: number): readonly BacklogCause[] {
  const apply = (rules: readonly Rule[]) => rules.flatMap((rule) => rule(facts, nowMs) ?? []);
  const obstacles = apply(OBSTACLES);
  return obstacles.some(({ type }) => type !== 'retries')
    ? obstacles
    : [...obstacles, ...apply(BOTTLENECKS).slice(0, 1)];
}
