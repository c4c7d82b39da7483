// The headers that make jobs part of a flow. A parent and its children share a random token. The headers
// alone have no effect on another job: a child counts only if the event log of its parent's queue lists it,
// and only a user with permissions on both queues can add that list.

import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import type { RecordHeader } from './record-header.ts';

/** Header that marks a job as a parent. Its value is the token that the parent shares with its children. */
export const JOB_CHILDREN_HEADER = 'tidemark.job.children';
/**
 * Header that marks a job as a child. Its value consists of the fields of {@link ParentLink}, separated by
 * spaces.
 */
export const JOB_PARENT_HEADER = 'tidemark.job.parent';

export const FLOW_LIMITS = { depth: 32, children: 20_000, jobs: 100_000 } as const;

export interface ParentLink {
  readonly token: string;
  /** Position of the child among its siblings, counted from 0. */
  readonly index: number;
  /** ID of the topic of the parent's queue. */
  readonly topicId: string;
  /** Name of the parent's queue, without the namespace prefix. Like `id`, it is used only for display. */
  readonly queue: string;
  readonly id: string;
}

const TOKEN = /^[\w-]{16,64}$/;
const LINK = /^([\w-]{16,64}) (\d{1,9}) ([\w-]{1,36}) (\S{1,249}) (.{1,256})$/s;

export const isFlowToken = (text: string): boolean => TOKEN.test(text);

const isFlowHeader = ({ key }: Pick<RecordHeader, 'key'>): boolean =>
  key === JOB_CHILDREN_HEADER || key === JOB_PARENT_HEADER;

export const childrenHeader = (token: string): RecordHeader => ({
  key: JOB_CHILDREN_HEADER,
  value: encodeUtf8(token),
});

/** The value of `JOB_PARENT_HEADER`. */
export const formatParentLink = ({ token, index, topicId, queue, id }: ParentLink): string =>
  `${token} ${index} ${topicId} ${queue} ${id}`;

/** Returns the token that a parent job shares with its children, or undefined if the job is not a parent. */
export function flowTokenOf(headers: readonly RecordHeader[]): string | undefined {
  const token = textOf(headers, JOB_CHILDREN_HEADER);
  return token !== undefined && isFlowToken(token) ? token : undefined;
}

/** Returns the link from a child job to its parent, or undefined if the job is not a child. */
export function parentLinkOf(headers: readonly RecordHeader[]): ParentLink | undefined {
  const text = textOf(headers, JOB_PARENT_HEADER);
  const match = text === undefined ? null : LINK.exec(text);
  if (match === null) return undefined;
  return { token: match[1]!, index: Number(match[2]), topicId: match[3]!, queue: match[4]!, id: match[5]! };
}

const MAX_VALUE_BYTES = 1_024;

/** Copies of the headers that the final event of a job repeats. Undefined outside of a flow. */
export function copyFlowHeaders(headers: readonly RecordHeader[]): readonly RecordHeader[] | undefined {
  if (!headers.some(isFlowHeader)) return undefined;
  return [JOB_CHILDREN_HEADER, JOB_PARENT_HEADER].flatMap((key) => {
    const value = valueOf(headers, key);
    return value === undefined ? [] : [{ key, value: new Uint8Array(value) }];
  });
}

function valueOf(headers: readonly RecordHeader[], name: string): Uint8Array | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value == null || value.length > MAX_VALUE_BYTES ? undefined : value;
}

function textOf(headers: readonly RecordHeader[], name: string): string | undefined {
  const value = valueOf(headers, name);
  return value && decodeUtf8(value);
}
