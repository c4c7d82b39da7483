// Lists, describes, pauses and resumes queues.
import type { JobCounts } from '@tidemark/client';
import type { Admin, JobWorker, UnreachableBroker } from '@tidemark/client/admin';
import {
  DEAD_LETTER_TOPIC_CONFIG,
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import type { ShareControls } from '../backlog/backlog-types.ts';
import { listBindings, type BindingSet } from '../groups/group-bindings.ts';
import { invalidInputError, OperationError } from '../operation-error.ts';
import { queueLimit, type QueueLimit } from './backlog-limit.ts';

export interface QueueRow extends Omit<JobCounts, 'isUpperBound'> {
  readonly name: string;
  readonly isUpperBound: boolean;
  readonly oldestWaitingAgeMs: number | null;
  readonly isPaused: boolean;
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
}

type OnUnreachable = (broker: UnreachableBroker) => void;

/** `onUnreachable` is called for each broker whose queues may be missing. */
export async function queueOverview(
  admin: Admin,
  onUnreachable: OnUnreachable,
): Promise<readonly QueueRow[]> {
  const found: QueueRow[] = [];
  for (const name of await queueNames(admin, onUnreachable)) found.push(await rowOf(admin, name));
  return found;
}

/** Before its first worker, a queue has no group, but its topic keeps records for it. */
export async function queueNames(
  admin: Admin,
  onUnreachable: OnUnreachable,
  options: { readonly timeoutMs?: number } = {},
): Promise<readonly string[]> {
  const [{ groups, incomplete }, retaining] = await Promise.all([
    admin.groups.list([], options),
    admin.queues.list({ allowStale: true }).then((queues) => queues.map(({ name }) => name)),
  ]);
  for (const broker of incomplete) onUnreachable(broker);
  const names = new Set(retaining);
  const others = groups.filter(({ type, groupId }) => type === 'share' && !names.has(groupId));
  if (others.length === 0) return retaining;
  const topics = others.map(({ groupId }) => groupId);
  for (const { groupId, topic } of (await admin.groups.listByTopic(topics, options)).groups)
    if (groupId === topic) names.add(topic);
  return [...names].sort();
}

export async function inspectQueue(
  admin: Admin,
  name: string,
): Promise<
  QueueRow & {
    readonly deadLetterTopic: string | null;
    readonly maxBacklog: QueueLimit | null;
    readonly workers: readonly JobWorker[];
    readonly bindings: readonly BindingSet[];
  }
> {
  await requireQueue(admin, name);
  const [deadLetterTopic = null] = await admin.groups.deadLetterTopics([name]);
  return {
    ...(await rowOf(admin, name)),
    deadLetterTopic,
    maxBacklog: await queueLimit(admin, name),
    bindings: await listBindings(admin, { groupId: name }),
    workers: await workersOf(admin, name),
  };
}

/** A binding to its own topic would hide jobs of the queue, and one to its dead-letter topic would repeat failed jobs without end. */
export async function requireBindableQueue(admin: Admin, name: string, topic: string): Promise<void> {
  await requireQueue(admin, name);
  if (![name, ...(await admin.groups.deadLetterTopics([name]))].includes(topic)) return;
  throw invalidInputError(
    `${topic} is the topic or the dead-letter topic of the queue ${name}`,
    'bind the queue to another topic',
  );
}

export async function setQueuePaused(admin: Admin, name: string, isPaused: boolean): Promise<void> {
  // The settings of a group can be changed before it exists, so a misspelled name would succeed.
  await requireQueue(admin, name);
  await setGroupPaused(admin, name, isPaused);
}

/** For any share group. It need not exist. */
export async function setGroupPaused(admin: Admin, name: string, isPaused: boolean): Promise<void> {
  const changes = { [PAUSED_CONFIG]: isPaused ? 'true' : null };
  await admin.configs.alter({ resource: { type: 'group', name }, changes });
}

export async function shareControls(admin: Admin, name: string): Promise<ShareControls> {
  const keys = [
    PAUSED_CONFIG,
    RATE_LIMIT_MAX_CONFIG,
    RATE_LIMIT_WINDOW_CONFIG,
    DEAD_LETTER_TOPIC_CONFIG,
    'share.order',
    'share.isolation.level',
  ];
  const described = await admin.configs.describe({ type: 'group', name }, keys);
  const values = new Map(described.entries.map((entry) => [entry.name, entry.value]));
  const max = Number(values.get(RATE_LIMIT_MAX_CONFIG));
  const perMs = Number(values.get(RATE_LIMIT_WINDOW_CONFIG));
  const isLimited = max > 0 && Number.isSafeInteger(max);
  return {
    isPaused: values.get(PAUSED_CONFIG) === 'true',
    rateLimit: isLimited ? { max, perMs } : null,
    isOrderedByKey: values.get('share.order') === 'key',
    isReadCommitted: values.get('share.isolation.level') === 'read_committed',
    deadLetterTopic: values.get(DEAD_LETTER_TOPIC_CONFIG) || undefined,
  };
}

async function rowOf(admin: Admin, name: string): Promise<QueueRow> {
  const { counts, oldestWaitingAgeMs = null } = await admin.queues.status(name);
  const { isPaused, rateLimit } = await shareControls(admin, name);
  return {
    name,
    ...counts,
    isUpperBound: counts.isUpperBound ?? false,
    oldestWaitingAgeMs,
    isPaused,
    rateLimit,
  };
}

async function workersOf(admin: Admin, name: string): Promise<readonly JobWorker[]> {
  try {
    const { members } = await admin.groups.describe(name);
    return members.map(({ memberId, clientId, clientHost: host }) => ({ memberId, clientId, host }));
  } catch (error) {
    if (error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND') return [];
    throw error;
  }
}

/** Rejects a misspelled name, also in a cluster that creates topics on first use. */
export async function requireQueue(admin: Admin, name: string): Promise<void> {
  const [described] = await admin.topics.describeMany([name], { skipTopicCreation: true });
  const { error } = described!;
  if (error === undefined) return;
  if (error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
  throw new OperationError({ type: 'unknown-queue' }, `queue ${name} does not exist`);
}
