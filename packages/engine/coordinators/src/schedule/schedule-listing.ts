// Lists the schedules of all topics from the memory of a coordinator. Topics without schedules cost nothing.

import type { MetadataImage } from '@tidemark/controller';
import type { Failure, TopicIdPartition, TopicName } from '@tidemark/core';
import { HELD_DUE_MS } from '@tidemark/record';
import { firstDue, type RecurringRecord, type WaitingRecord } from '@tidemark/schedule';
import type { CoordinatedSchedules } from './coordinated-schedules.ts';

export interface ScheduleSelection {
  readonly isVisible: (topic: TopicName) => boolean;
  /**
   * Text that the name of the topic or of the recurring record must contain. The match is case-insensitive.
   */
  readonly filter: string;
  readonly maxRecurring: number;
  readonly maxWaiting: number;
}

interface Listed<Record> {
  readonly topic: TopicName;
  readonly destination: TopicIdPartition;
  readonly record: Record;
}

/**
 * The schedules that one broker coordinates. The lists are sorted as ListSchedules specifies, which clients
 * rely on when they merge the lists of all brokers.
 */
export interface ScheduleListing {
  readonly recurring: readonly (Listed<RecurringRecord> & { readonly pauseReason: Failure | undefined })[];
  readonly waiting: readonly Listed<WaitingRecord>[];
  readonly recurringCount: number;
  readonly waitingCount: number;
}

const compare = (one: string, other: string): number => Number(one > other) - Number(one < other);

export function listSchedules(
  partitions: readonly CoordinatedSchedules[],
  image: MetadataImage,
  { isVisible, filter, maxRecurring, maxWaiting }: ScheduleSelection,
): ScheduleListing {
  const text = filter.toLowerCase();
  const matches = (name: string): boolean => name.toLowerCase().includes(text);
  const visible = partitions
    .flatMap((served) =>
      (served.shard?.contents ?? []).flatMap((contents) => {
        const topic = image.topicById(contents.destination.topicId)?.name;
        return topic !== undefined && isVisible(topic) ? [{ served, topic, ...contents }] : [];
      }),
    )
    .sort(
      (one, other) =>
        compare(one.topic, other.topic) || one.destination.partition - other.destination.partition,
    );
  const recurring = visible
    .flatMap(({ served, topic, destination, recurring: records }) =>
      records
        .filter(({ name }) => matches(topic) || matches(name))
        .sort((one, other) => compare(one.name, other.name))
        .map((record) => ({
          topic,
          destination,
          record,
          pauseReason: served.pauseReason(destination, record),
        })),
    )
    .sort((one, other) => Number(one.pauseReason === undefined) - Number(other.pauseReason === undefined));
  const sources = visible.filter(({ topic, waiting }) => waiting.size > 0 && matches(topic));
  return {
    recurring: recurring.slice(0, maxRecurring),
    recurringCount: recurring.length,
    waiting: firstDue(sources, maxWaiting)
      .filter(([, { dueMs }]) => dueMs !== HELD_DUE_MS)
      .map(([{ topic, destination }, record]) => ({
        topic,
        destination,
        record,
      })),
    waitingCount: sources.reduce((sum, { waiting }) => sum + waiting.size - waiting.heldCount, 0),
  };
}
