// The ID of a job. A job that was added without one has an ID that is derived from its position, which costs
// no memory and no bytes in the log.
//
// Contract: a job keeps its ID. When a broker moves it to another position, because it is due or resent, it
// uses `withSameJobId`.

import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { JOB_ID_HEADER, JOB_REPLACE_HEADER, validateJobId } from './job-headers.ts';
import type { RecordHeader } from './record-header.ts';

/**
 * Header that preserves the derived ID of a moved job. Its value is the first 8 characters of the ID of the
 * topic that stores the record, followed by the job ID. The header therefore has no effect if the record is
 * copied to another topic.
 */
export const DERIVED_JOB_ID_HEADER = 'tidemark.job.derived.id';

export interface JobPosition {
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
}

/**
 * A job's position together with its leader epoch. After a truncation, a log reuses offsets for other
 * records, but never in the same leader epoch.
 */
export interface JobOrigin extends JobPosition {
  /** The leader epoch in which the record was appended. It is -1 if the record is deleted. */
  readonly leaderEpoch: number;
}

export interface DerivedJobId extends Omit<JobOrigin, 'topicId'> {
  /**
   * The beginning of the topic's ID. It distinguishes bound topics, and a queue from an earlier one with the
   * same name.
   */
  readonly topicTag: string;
}

const TAG_LENGTH = 8;
const DERIVED = /^@([\w-]{8}):(0|[1-9]\d{0,8}):(0|[1-9]\d{0,14}):(-1|0|[1-9]\d{0,9})$/;

/** Returns an ID such as `@Xk3f9aQ1:3:1042:7`. */
export const derivedJobId = ({ topicId, partition, offset, leaderEpoch }: JobOrigin): string =>
  `@${topicId.slice(0, TAG_LENGTH)}:${partition}:${offset}:${leaderEpoch}`;

/** Splits a derived job ID into its parts. Returns undefined for an ID that an application has chosen. */
export function parseDerivedJobId(id: string): DerivedJobId | undefined {
  const match = id.startsWith('@') ? DERIVED.exec(id) : null;
  return match === null
    ? undefined
    : {
        topicTag: match[1]!,
        partition: Number(match[2]),
        offset: Number(match[3]),
        leaderEpoch: Number(match[4]),
      };
}

/** The ID of the job whose record has these headers and this position. */
export function jobIdOf(headers: readonly RecordHeader[], position: JobOrigin): string {
  let chosen: Uint8Array | null = null;
  let moved: Uint8Array | null = null;
  for (const { key, value } of headers) {
    if (key === JOB_ID_HEADER) chosen = value;
    else if (key === DERIVED_JOB_ID_HEADER) moved = value;
  }
  if (chosen !== null && chosen.length > 0) return decodeUtf8(chosen);
  if (moved !== null) {
    const text = decodeUtf8(moved);
    const id = text.slice(TAG_LENGTH);
    if (position.topicId.startsWith(text.slice(0, TAG_LENGTH)) && DERIVED.test(id)) return id;
  }
  return derivedJobId(position);
}

/**
 * Returns true if the header would give a record in this topic the ID of another job. Only brokers may write
 * a header with this effect.
 */
export const claimsDerivedJobId = ({ key, value }: RecordHeader, topicId: string): boolean =>
  key === DERIVED_JOB_ID_HEADER &&
  value !== null &&
  topicId.startsWith(decodeUtf8(value.subarray(0, TAG_LENGTH)));

/** The headers with which the job at `from` keeps its ID in the topic `toTopicId`. */
export function withSameJobId(
  headers: readonly RecordHeader[],
  from: JobOrigin,
  toTopicId: string,
): RecordHeader[] {
  const others = headers.filter(({ key }) => key !== DERIVED_JOB_ID_HEADER);
  const has = (name: string): boolean => headers.some(({ key }) => key === name);
  if (has(JOB_ID_HEADER) && !has(JOB_REPLACE_HEADER)) return others;
  // Several debounced jobs have the same ID, so their former positions distinguish them.
  const id = has(JOB_ID_HEADER) ? derivedJobId(from) : jobIdOf(headers, from);
  return [...others, { key: DERIVED_JOB_ID_HEADER, value: encodeUtf8(toTopicId.slice(0, TAG_LENGTH) + id) }];
}

/** The offset at which a moved job was added, if `withSameJobId` has recorded it. */
export function formerJobOffset(headers: readonly RecordHeader[]): number | undefined {
  const value = headers.find(({ key }) => key === DERIVED_JOB_ID_HEADER)?.value;
  return value == null ? undefined : parseDerivedJobId(decodeUtf8(value).slice(TAG_LENGTH))?.offset;
}

/** Why a job cannot be added with this ID, as the end of a sentence. Undefined if it can. */
export const validateNewJobId = (id: string): string | undefined =>
  parseDerivedJobId(id) === undefined
    ? validateJobId(id)
    : 'has the form of the IDs that brokers derive for jobs without one, which never name a second job: add a prefix to it';
