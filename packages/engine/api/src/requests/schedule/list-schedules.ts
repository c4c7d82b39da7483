// ScheduleService.ListSchedules: lists the records that this broker coordinates. Lists and counts leave out
// topics that the caller may not read.

import { namespacePart } from '@tidemark/core';
import {
  failureDetail,
  type ListSchedulesRequestOutput,
  type ListSchedulesResponse,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';

const MAX_COUNT = 1_000;

const limited = (count: number): number => Math.max(0, Math.min(count, MAX_COUNT));

export const listSchedules = defineRequest({
  name: 'ListSchedules',
  cost: perEntry,
  allow: checkedByHandler,
  handle(
    { authorizer, scheduleCoordinator }: BrokerContext,
    { filter, namespace, maxRecurring, maxWaiting }: ListSchedulesRequestOutput,
    { caller }: ApiCall,
  ): ListSchedulesResponse {
    const { missing, recurring, waiting, ...counts } = scheduleCoordinator.list({
      isVisible: (topic) =>
        (namespace === '' || namespacePart(topic) === namespace) &&
        authorizer.allows(caller, 'read', 'topic', topic),
      filter,
      maxRecurring: limited(maxRecurring),
      maxWaiting: limited(maxWaiting),
    });
    return {
      error: missing === undefined ? null : failureDetail(missing),
      ...counts,
      recurring: recurring.map(({ topic, destination, record, pauseReason }) => ({
        topic,
        partition: destination.partition,
        record: {
          name: record.name,
          cron: record.expression,
          timeZone: record.timeZone,
          nextAtMs: record.dueMs,
          lastAtMs: record.lastMs ?? 0,
          owner: record.owner?.principal ?? '',
          pauseReason: pauseReason === undefined ? '' : `${pauseReason.error}: ${pauseReason.message}`,
        },
      })),
      waiting: waiting.map(
        ({ topic, destination, record: { offset, leaderEpoch, dueMs, sizeBytes, owner = '' } }) => ({
          topic,
          ...destination,
          record: { offset, leaderEpoch, deliverAtMs: dueMs, sizeBytes, owner },
        }),
      ),
    };
  },
});
