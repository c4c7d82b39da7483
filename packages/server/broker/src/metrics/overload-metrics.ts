// Metrics of the scheduler that starts the work of clients.

import type { WorkScheduler } from '@tidemark/async';
import { escapeLabelValue, type MetricType, type PrometheusWriter } from './prometheus-writer.ts';

/** Clients choose their addresses, so only this many owners get a series. */
const MAX_OWNERS = 5;

export function writeOverloadMetrics(page: PrometheusWriter, scheduler: WorkScheduler): void {
  const single = (name: string, type: MetricType, help: string, value: number): void =>
    page.family(name, type, help, [`${name} ${value}`]);
  const { refusedCount, startedCount, waitedMs } = scheduler.totals;
  const { isOverloaded, owners } = scheduler.recentLoad;
  single(
    'tidemark_overloaded',
    'gauge',
    'Is 1 if calls were refused for overload, or waited for over a second, within the last minute.',
    Number(isOverloaded),
  );
  single(
    'tidemark_overload_refusals_total',
    'counter',
    'Number of calls that were refused because they would have waited for too long.',
    refusedCount,
  );
  single(
    'tidemark_scheduler_waiting',
    'gauge',
    'Number of calls and messages that wait for their turn.',
    scheduler.waitingCount,
  );
  single(
    'tidemark_scheduler_waits_total',
    'counter',
    'Number of calls and messages that were started after waiting for their turn.',
    startedCount,
  );
  single(
    'tidemark_scheduler_wait_seconds_total',
    'counter',
    'Time for which calls and messages have waited for their turn.',
    waitedMs / 1_000,
  );
  const share = 'tidemark_overload_share';
  page.family(
    share,
    'gauge',
    'The principals or addresses that cause an overload, with their part of the load from 0 to 1.',
    (isOverloaded ? owners.slice(0, MAX_OWNERS) : []).map(
      (each) => `${share}{owner="${escapeLabelValue(each.owner)}"} ${each.share}`,
    ),
  );
}
