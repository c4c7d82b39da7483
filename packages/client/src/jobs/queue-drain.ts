// Removes the jobs that wait in a queue, by moving its share group to the end of every partition that it
// reads.
import { TidemarkError } from '@tidemark/core';
import { HELD_DUE_MS } from '@tidemark/record';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import { GroupSeeks } from '../admin/group-seeks.ts';
import { throwFirstError } from '../admin/item-results.ts';
import type { JobAdmin } from './jobs.ts';
import type { ScheduleCalls } from '../admin/schedules.ts';
import type { RecordReference } from '../admin/share-records.ts';

export interface DrainOptions {
  /**
   * Also cancels the delayed jobs, including postponed ones. Cron entries and the parents of flows stay.
   * Default: false.
   */
  readonly delayed?: boolean | undefined;
}

const drainOptions = createPropertyCheck<DrainOptions>({ delayed: true });
/** How many delayed jobs are cancelled at the same time. */
const CANCEL_PAGE_SIZE = 100;

export async function drainQueue(
  context: AdminContext,
  admin: JobAdmin,
  name: string,
  options: DrainOptions,
): Promise<void> {
  const { groups, schedules } = admin;
  const groupSeeks = new GroupSeeks(context, groups);
  if (typeof (options as unknown) === 'boolean')
    throw new TidemarkError('INVALID_REQUEST', 'drain takes options, such as { delayed: true }');
  requireKnownProperties('drain', drainOptions, options);
  const read = await groups.listShareOffsets(name).catch((error: unknown) => {
    if (error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND') return [];
    throw error;
  });
  const bound = await groups.listBindings({ groupId: name });
  const described = await admin.topics.describeMany([
    ...new Set([name, ...[...read, ...bound].map(({ topic }) => topic)]),
  ]);
  // The group's offsets still list a deleted topic for a while, so ignore unknown topics other than the
  // queue's own.
  const topics = described.filter(
    (each) => each.name === name || each.error?.error !== 'UNKNOWN_TOPIC_OR_PARTITION',
  );
  throwFirstError(topics);
  const targets = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition })),
  );
  // Cancel delayed jobs before moving the group, so that jobs which become due in the meantime are drained
  // too. Delayed records in bound topics are kept, because other groups receive them as well.
  if (options.delayed === true)
    await cancelDelayed(schedules, await groupSeeks.ends(targets.filter(({ topic }) => topic === name)));
  // Stop at the last stable offset. The jobs of an open transaction count as added after the drain, so they
  // must stay.
  const ends = await groupSeeks.ends(targets, 'read_committed');
  const seeks = ends.map(({ topic, partition, offset }) => ({ topic, partition, offset, skipFrom: 0 }));
  const kept = { keepsLocked: true, keepsPostponed: options.delayed !== true };
  throwFirstError(await groupSeeks.moveShares(name, seeks, kept));
}

/**
 * Cancels the delayed jobs before the offsets in `ends`. The fixed bound lets the loop finish even if
 * producers keep adding jobs.
 */
async function cancelDelayed(schedules: ScheduleCalls, ends: readonly RecordReference[]): Promise<void> {
  for (const end of ends) {
    for (let fromOffset = 0; fromOffset < end.offset;) {
      const page = await schedules.list(end, { fromOffset, maxCount: CANCEL_PAGE_SIZE });
      await Promise.all(
        page
          .filter(({ offset, deliverAtMs }) => offset < end.offset && deliverAtMs !== HELD_DUE_MS)
          .map((job) => schedules.cancel(job)),
      );
      fromOffset = (page.at(-1)?.offset ?? Infinity) + 1;
    }
  }
}
