// The headers with which a dead letter names its origin. The names are those of Kafka 4.4 (KIP-1191), which
// has no `topic.id`, `leader.epoch` and `missing`.

import { decodeUtf8 } from '@tidemark/core';
import type { RecordHeader } from './record-header.ts';

export const DEAD_LETTER_HEADER_PREFIX = '__dlq.errors.';

/**
 * The origin of a dead letter according to its headers, which any producer can set. A missing or invalid
 * header yields an empty string or NaN.
 */
export interface DeadLetterHeaders {
  readonly groupId: string;
  readonly topic: string;
  /** Empty in dead letters that Kafka has written. */
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  /** The leader epoch of the original record, or -1 if it is unknown. */
  readonly leaderEpoch: number;
  readonly deliveryCount: number;
  readonly message: string;
  /** The record was deleted before it was copied, so the dead letter has no content. */
  readonly isMissing: boolean;
}

/** Reads the origin of a dead letter and the reason for it from its headers. */
export function readDeadLetterHeaders(headers: readonly RecordHeader[]): DeadLetterHeaders {
  const text = (name: string): string => {
    const wanted = DEAD_LETTER_HEADER_PREFIX + name;
    // If a header is repeated, the last one counts.
    const value = headers.findLast(({ key }) => key === wanted)?.value;
    return value == null ? '' : decodeUtf8(value);
  };
  const whole = (name: string): number => Number(/^\d{1,15}$/.exec(text(name))?.[0]);
  const leaderEpoch = whole('leader.epoch');
  return {
    groupId: text('group'),
    topic: text('topic'),
    topicId: text('topic.id'),
    partition: whole('partition'),
    offset: whole('offset'),
    leaderEpoch: leaderEpoch < 2 ** 31 ? leaderEpoch : -1,
    deliveryCount: whole('delivery.count'),
    message: text('message'),
    isMissing: text('missing') !== '',
  };
}
