// What has become of a record in each group, in the same terms for all types of groups. It adds what a trace
// lacks: filters, the errors of attempts, and groups that have never had a member.
import { SELECTOR_SETTING, TAGS_SETTING } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { undefinedOnError, type OperationContext } from '../operation-context.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import { queueNames } from '../queues/queues.ts';
import type { GroupProgress, ShareGroupProgress } from './group-progress.ts';
import { withinBrokerTimeout } from './partition-bounds.ts';
import { isRecordForGroup } from './read-record.ts';
import type { RecordTrace } from './record-trace.ts';

/**
 * `done` includes records that were written before the group began. `filtered` is based on the filter
 * settings that the group has now.
 */
export const deliveryStates = [
  'not-started',
  'waiting',
  'blocked',
  'held',
  'postponed',
  'retrying',
  'done',
  'dead',
  'filtered',
] as const;
type DeliveryState = (typeof deliveryStates)[number];

export interface RecordDelivery {
  readonly groupId: string;
  readonly type?: GroupProgress['type'];
  readonly isQueue: boolean;
  readonly state: DeliveryState;
  readonly member?: string;
  readonly committedOffset?: number | undefined;
  readonly deliveryCount?: number;
  /** When the lock expires or the next attempt is due. */
  readonly untilTimestampMs?: number | undefined;
  readonly lastError?: string | undefined;
  /** The record's dead letter, which is open until it is resent or discarded. */
  readonly deadLetter?: RecordAddress & { readonly isOpen: boolean | undefined };
  /** Set if a lookup for this group has failed, in which case `state` may be wrong. */
  readonly error?: TidemarkError;
}

type Delivery = Omit<RecordDelivery, 'isQueue'>;

const STATES: Readonly<Record<GroupProgress['state'], DeliveryState>> = {
  unknown: 'not-started',
  pending: 'waiting',
  available: 'waiting',
  blocked: 'blocked',
  acquired: 'held',
  waiting: 'postponed',
  acknowledged: 'done',
  passed: 'done',
  archived: 'dead',
};
/** The states that a record can appear to have if the group's filter or bindings exclude it. */
const UNDELIVERED: readonly DeliveryState[] = ['not-started', 'waiting', 'done'];
const AT_ONCE = 4;

/** `select` gets the sorted IDs of all groups, and returns the ones to describe in `rows`. */
export async function recordDeliveries<Page extends { readonly rows: readonly string[] }>(
  context: OperationContext,
  trace: RecordTrace,
  select: (groupIds: readonly string[]) => Page,
): Promise<Omit<Page, 'rows'> & { readonly rows: readonly RecordDelivery[] }> {
  const { admin } = context;
  const { topic } = trace;
  const [bindings, queues] = await Promise.all([admin.groups.listBindings({ topic }), queueNames(admin)]);
  const bound = new Set(bindings.map(({ groupId }) => groupId));
  const started = new Map(trace.groups.map((each) => [each.groupId, each]));
  const page = select(
    [...new Set([...started.keys(), ...bound, ...(queues.has(topic) ? [topic] : [])])].sort(),
  );
  const describe = async (groupId: string): Promise<Delivery> => {
    const progress = started.get(groupId);
    const delivery: Delivery =
      progress === undefined ? { groupId, state: 'not-started' } : await deliveryOf(context, progress);
    if (delivery.deliveryCount && (groupId === topic || bound.has(groupId))) {
      const job = await undefinedOnError(admin.queues.getJob(groupId, { record: trace }));
      // Only the state of the job shows whether its latest attempt has failed or was postponed.
      const state = job?.isPostponed
        ? 'postponed'
        : delivery.state === 'retrying' && job?.state === 'waiting'
          ? 'waiting'
          : delivery.state;
      return { ...delivery, state, lastError: delivery.lastError ?? job?.lastError };
    }
    try {
      // This fails if the group is only missing from the trace because the user must not see it.
      if (progress === undefined) await requireVisible(context, groupId);
      const mayBeFiltered =
        UNDELIVERED.includes(delivery.state) &&
        (bound.has(groupId) || (await mayHaveFilter(context, groupId)));
      return mayBeFiltered && !(await isRecordForGroup(context, trace, groupId))
        ? { ...delivery, state: 'filtered' }
        : delivery;
    } catch (error) {
      if (error instanceof TidemarkError) return { ...delivery, error };
      throw error;
    }
  };
  const rows: Delivery[] = [];
  for (let at = 0; at < page.rows.length; at += AT_ONCE)
    rows.push(...(await Promise.all(page.rows.slice(at, at + AT_ONCE).map(describe))));
  const isQueue = ({ groupId, type }: Delivery): boolean => type !== 'consumer' && queues.has(groupId);
  return { ...page, rows: rows.map((row) => ({ ...row, isQueue: isQueue(row) })) };
}

async function requireVisible(context: OperationContext, groupId: string): Promise<void> {
  await withinBrokerTimeout(
    context,
    'the coordinator of the group',
    context.admin.groups.describe(groupId),
  ).catch((error: unknown) => {
    if (!(error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND')) throw error;
  });
}

async function mayHaveFilter({ admin }: OperationContext, name: string): Promise<boolean> {
  const [described] = await admin.configs.describeMany(
    [{ type: 'group', name }],
    [SELECTOR_SETTING, TAGS_SETTING],
  );
  return described!.error !== undefined || described!.entries.some(({ value }) => Boolean(value));
}

async function deliveryOf(context: OperationContext, progress: GroupProgress): Promise<Delivery> {
  if (progress.type === 'share') return shareDelivery(context, progress);
  const { state, committedOffset } = progress;
  return {
    ...progress,
    state: STATES[state],
    committedOffset: committedOffset < 0 ? undefined : committedOffset,
  };
}

async function shareDelivery(
  { admin }: OperationContext,
  { deadLetter, ...progress }: ShareGroupProgress,
): Promise<Delivery> {
  const { groupId, state, deliveryCount } = progress;
  if (deadLetter === undefined) {
    return {
      ...progress,
      state: (state === 'available' || state === 'waiting') && deliveryCount > 0 ? 'retrying' : STATES[state],
    };
  }
  const [topic, partition, offset] = deadLetter.record.split(':');
  const copy = { topic: topic!, partition: Number(partition), offset: Number(offset) };
  const open = await undefinedOnError(
    admin.groups.listDeadLetters({ ...copy, groupId }, { fromOffset: copy.offset, maxCount: 1 }),
  );
  return {
    ...progress,
    state: 'dead',
    lastError: deadLetter.reason,
    deadLetter: { ...copy, isOpen: open?.offsets.includes(copy.offset) },
  };
}
