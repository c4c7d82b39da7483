// Metrics of scheduled records.

import { isBrokerContext, type NodeContext } from '@tidemark/api';
import type { AddGauge } from './gauge.ts';

export function addScheduleGauges(add: AddGauge, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  const { scheduleCoordinator, scheduleForwarder } = context;
  add(
    'tidemark_scheduled_records',
    'Number of scheduled records in the partitions of `__schedules` that this broker leads.',
    [],
    () => [{ labels: {}, value: scheduleCoordinator.waitingRecords }],
  );
  add(
    'tidemark_scheduled_records_overdue_seconds',
    'For how long the oldest scheduled record has been due but not delivered, in the partitions of `__schedules` that this broker leads.',
    [],
    () => [{ labels: {}, value: scheduleCoordinator.overdueMs / 1_000 }],
  );
  add(
    'tidemark_recurring_records_paused',
    'Number of recurring records that are not delivered because of the permissions or quota of their owner, or the settings of their topic, in the partitions of `__schedules` that this broker leads.',
    ['reason'],
    () =>
      Array.from(scheduleCoordinator.pausedRecurring, ([reason, value]) => ({ labels: { reason }, value })),
  );
  add(
    'tidemark_unroutable_records_waiting',
    'Number of unroutable records on their way to this topic, in the partitions of `__schedules` that this broker leads. It should return to 0 within seconds.',
    ['topic'],
    () =>
      Array.from(scheduleCoordinator.waitingUnroutable, ([topic, value]) => ({ labels: { topic }, value })),
  );
  add(
    'tidemark_scheduled_partitions_unsent',
    'Number of partitions with scheduled records that `__schedules` has not accepted yet. It should return to 0 within seconds.',
    [],
    () => [{ labels: {}, value: scheduleForwarder.waitingPartitions }],
  );
}
