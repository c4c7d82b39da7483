// Gauges for the records and jobs of share groups, covering the partitions that this broker leads.

import { isBrokerContext, type NodeContext } from '@tidemark/api';
import { addBacklogGauges } from './backlog-gauges.ts';
import type { AddGauge } from './gauge.ts';

const STATES = ['available', 'locked', 'waiting', 'blocked', 'dead'] as const;
const JOB_STATES = ['waiting', 'delayed', 'active', 'retrying', 'dead'] as const;

export function addShareGauges(add: AddGauge, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  addBacklogGauges(add, context);
  const { sharePartitions } = context;
  add(
    'tidemark_share_records',
    'Number of unfinished records between the start and the end of what share groups have read: locked by a member, available, waiting for a retry, blocked by an earlier record with the same key, or dead, which means that their dead letter is not stored yet.',
    ['state'],
    () => {
      const status = sharePartitions.status();
      return STATES.map((state) => ({ labels: { state }, value: status[state] }));
    },
  );
  add(
    'tidemark_share_dead_letters_paused',
    'Number of dead letters that wait because their topic rejects them, or because the owner of the setting lacks a permission or quota.',
    ['group', 'error'],
    () => {
      const series = new Map<string, { labels: { group: string; error: string }; value: number }>();
      for (const {
        groupId: group,
        count,
        error: { error },
      } of sharePartitions.pausedDeadLetters()) {
        const key = `${error} ${group}`;
        series.set(key, { labels: { group, error }, value: count + (series.get(key)?.value ?? 0) });
      }
      return [...series.values()];
    },
  );
  add(
    'tidemark_queue_jobs',
    'Number of jobs of a share group in the partitions that this broker leads: waiting, delayed, waiting-children, active, retrying, or dead and neither resent nor discarded. While a new leader still reads a large backlog, waiting and dead can be too high. With bindings or a filter, waiting is an upper bound.',
    ['group', 'state'],
    async () =>
      [...(await context.jobs.metrics.byGroup())].flatMap(([group, jobs]) => [
        ...JOB_STATES.map((state) => ({ labels: { group, state }, value: jobs[state] })),
        { labels: { group, state: 'waiting-children' }, value: jobs.waitingChildren },
      ]),
  );
  add(
    'tidemark_queue_blocked_jobs',
    'Active jobs that have succeeded, but whose results wait for a full queue, a quota or another limit, in the partitions that this broker leads.',
    ['group'],
    async () =>
      [...(await context.jobs.metrics.byGroup())].map(([group, { blocked }]) => ({
        labels: { group },
        value: blocked,
      })),
  );
  add(
    'tidemark_queue_oldest_waiting_job_age_seconds',
    'Age of the oldest job of a share group that waits for its first attempt, in the partitions that this broker leads. 0 if none waits.',
    ['group'],
    async () =>
      [...(await context.jobs.metrics.byGroup())].map(([group, { oldestWaitingMs }]) => ({
        labels: { group },
        value: Math.max(0, context.clock.wallMs() - oldestWaitingMs) / 1_000,
      })),
  );
  add(
    'tidemark_share_retention_held_bytes',
    'Size of the segments that exceed the retention limits of a partition, but are kept because a group in share.retention.groups has not finished them, as of the last retention check.',
    ['group', 'topic', 'partition'],
    () =>
      sharePartitions.retentionHolds().map(({ groupId: group, partition: { topic, index }, bytes }) => ({
        labels: { group, topic, partition: index },
        value: bytes,
      })),
  );
  add(
    'tidemark_share_partitions_stalled',
    'Number of partitions whose later records a share group cannot get, because it has reached the limit of records that wait for a retry, their key or their dead letter.',
    ['group'],
    () => [...sharePartitions.stalledPartitions()].map(([group, value]) => ({ labels: { group }, value })),
  );
  const byGroup = (count: Parameters<typeof sharePartitions.countsByGroup>[0]) => () =>
    [...sharePartitions.countsByGroup(count)].map(([group, value]) => ({ labels: { group }, value }));
  add(
    'tidemark_share_records_dropped',
    'Number of records that share groups have given up since the start, because they were rejected, delivered too often or expired.',
    ['group'],
    byGroup('droppedCount'),
  );
  add(
    'tidemark_share_records_deleted',
    'Number of records that retention or an operator has deleted since the start, before share groups had finished them. A new leader of a partition can count some of them again.',
    ['group'],
    byGroup('deletedCount'),
  );
  add(
    'tidemark_share_records_filtered',
    'Number of records that the filters of share groups have passed over since the start. A new leader of a partition can count some of them again.',
    ['group'],
    byGroup('filteredCount'),
  );
}
