// Gauges for share groups that have a backlog limit, covering the partitions that this broker leads.

import type { BrokerContext } from '@tidemark/api';
import type { AddGauge } from './gauge.ts';

const UNITS = ['records', 'bytes'] as const;

export function addBacklogGauges(add: AddGauge, { backlogLimits }: BrokerContext): void {
  add(
    'tidemark_share_backlog_usage_ratio',
    'Backlog of a share group in the partitions that this broker leads, divided by its limit in records or bytes. The group is full when the sum over all brokers reaches 1.',
    ['group', 'limit'],
    () =>
      [...backlogLimits.backlogs].flatMap(([group, { limit, localSize }]) =>
        UNITS.filter((unit) => limit[unit] < Infinity).map((unit) => ({
          labels: { group, limit: unit },
          value: localSize[unit] / limit[unit],
        })),
      ),
  );
  add(
    'tidemark_share_backlog_overflow_records',
    'Number of records that were rejected or became dead letters because of the backlog limit of a share group, since this broker began to enforce it. Each retry of a producer counts.',
    ['group', 'overflow'],
    () =>
      [...backlogLimits.backlogs].map(
        ([
          group,
          {
            limit: { overflow },
            overflowCount,
          },
        ]) => ({ labels: { group, overflow }, value: overflowCount }),
      ),
  );
}
