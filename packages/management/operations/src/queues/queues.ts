// Lists, describes, pauses and resumes queues.
import type { JobCounts } from '@tidemark/client';
import type { Admin, JobWorker, QueueDescription } from '@tidemark/client/admin';
import {
  DEAD_LETTER_TOPIC_CONFIG,
  MAX_ACTIVE_CONFIG,
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
} from '@tidemark/config';
import { deadLetterTopicName, parseQueueTopicName, TidemarkError } from '@tidemark/core';
import type { ShareControls } from '../backlog/backlog-types.ts';
import { listBindings, type BindingSet } from '../groups/group-bindings.ts';
import { OperationError } from '../operation-error.ts';

export interface QueueRow extends Omit<JobCounts, 'isUpperBound'> {
  readonly name: string;
  readonly isUpperBound: boolean;
  readonly oldestWaitingAgeMs: number | null;
  readonly isPaused: boolean;
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
}

/** Number of queues that are counted concurrently. */
const AT_ONCE = 16;

export async function queueOverview(admin: Admin): Promise<readonly QueueRow[]> {
  const queues = await admin.queues.list({ allowStale: true });
  const found: QueueRow[] = [];
  for (let at = 0; at < queues.length; at += AT_ONCE)
    found.push(...(await Promise.all(queues.slice(at, at + AT_ONCE).map((queue) => rowOf(admin, queue)))));
  return found;
}

/** Needs no controller, so a queue that has just been created can be missing. */
export async function queueNames(admin: Admin): Promise<ReadonlySet<string>> {
  return new Set((await admin.queues.list({ allowStale: true })).map(({ name }) => name));
}

/**
 * Returns the queue to which the topic belongs, if any. The topic can be deleted only together with that
 * queue.
 */
export function queueNeeding(topic: string, queues: ReadonlySet<string>): string | undefined {
  const { queue } = parseQueueTopicName(topic);
  return queues.has(queue) ? queue : undefined;
}

export async function inspectQueue(
  admin: Admin,
  name: string,
): Promise<
  QueueDescription &
    QueueRow & {
      readonly deadLetterTopic: string;
      readonly workers: readonly JobWorker[];
      readonly bindings: readonly BindingSet[];
    }
> {
  const queue = await requireQueue(admin, name);
  return {
    ...queue,
    ...(await rowOf(admin, queue)),
    deadLetterTopic: deadLetterTopicName(name),
    bindings: await listBindings(admin, { groupId: name }),
    workers: await workersOf(admin, name),
  };
}

export async function setQueuePaused(admin: Admin, name: string, paused: boolean): Promise<void> {
  await requireQueue(admin, name);
  await admin.queues.alter(name, { paused });
}

/** Pauses or resumes any share group. The group need not exist. */
export async function setGroupPaused(admin: Admin, name: string, isPaused: boolean): Promise<void> {
  const changes = { [PAUSED_CONFIG]: isPaused ? 'true' : null };
  await admin.configs.alter({ resource: { type: 'group', name }, changes });
}

export async function shareControls(admin: Admin, name: string): Promise<ShareControls> {
  const keys = [
    PAUSED_CONFIG,
    MAX_ACTIVE_CONFIG,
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
  const maxActive = Number(values.get(MAX_ACTIVE_CONFIG));
  const isLimited = max > 0 && Number.isSafeInteger(max);
  return {
    isPaused: values.get(PAUSED_CONFIG) === 'true',
    rateLimit: isLimited ? { max, perMs } : null,
    ...(maxActive > 0 && Number.isSafeInteger(maxActive) && { maxActive }),
    isOrderedByKey: values.get('share.order') === 'key',
    isReadCommitted: values.get('share.isolation.level') === 'read_committed',
    deadLetterTopic: values.get(DEAD_LETTER_TOPIC_CONFIG) || undefined,
  };
}

async function rowOf(admin: Admin, { name, options }: QueueDescription): Promise<QueueRow> {
  const { counts, oldestWaitingAgeMs = null } = await admin.queues.status(name);
  const { paused: isPaused, rateLimit } = options;
  return {
    name,
    ...counts,
    isUpperBound: counts.isUpperBound ?? false,
    oldestWaitingAgeMs,
    isPaused,
    rateLimit: rateLimit && { max: rateLimit.max, perMs: rateLimit.per },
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

/**
 * Like `admin.queues.describe`, with the error of an operation. By default, it needs no controller, and the
 * options can be outdated.
 */
export async function requireQueue(
  admin: Admin,
  name: string,
  { allowStale = true } = {},
): Promise<QueueDescription> {
  const queue = await admin.queues.find(name, { allowStale });
  if (queue !== undefined) return queue;
  throw new OperationError({ type: 'unknown-queue' }, `queue ${name} does not exist`);
}
