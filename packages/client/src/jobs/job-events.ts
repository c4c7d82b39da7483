// The public types of job events, and their conversion from the wire format.
import { decodeUtf8 } from '@tidemark/core';
import type { JobEventOutput, JobEventType as WireType } from '@tidemark/messages';
import { parseExactly } from '../exact-json.ts';

interface EventOfJob {
  /** The ID of the job. */
  readonly id: string;
  /** The name of the job, or undefined if it was added without a name. */
  readonly name: string | undefined;
  /** The number of the attempt, from 1. For `dead` and `cancelled`: the attempts that were used. */
  readonly attempt: number;
  /** When the event happened, according to the broker's clock. */
  readonly at: Date;
  /**
   * The position of this event in the event log. Pass it as the option `after` to resume with the next event,
   * even in another process.
   */
  readonly position: string;
}

/** A failed attempt. */
export interface JobFailure {
  readonly attempt: number;
  /** The error message. Empty if the worker gave no reason. */
  readonly error: string;
  readonly stack: string | undefined;
  /** The `client.id` and the address of the worker, or else its member ID. */
  readonly worker: string;
  /** When the attempt began. Undefined if the partition's leader changed during the attempt. */
  readonly startedAt: Date | undefined;
  readonly at: Date;
  /** When the next attempt is due. Undefined if this was the last attempt. */
  readonly retryAt: Date | undefined;
}

/**
 * `completed`, `dead` and `cancelled` are final. `R` is the type of the handler's result. `gap` means that
 * events may have been missed, because `keepFinished` has deleted them or the queue was created again.
 */
export type JobEvent<R = unknown> =
  /**
   * `hasSuccessor` means that the job has added a new job with the same ID and the next revision. The events
   * of the new job follow.
   */
  | (EventOfJob & { readonly type: 'completed'; readonly result: R; readonly hasSuccessor?: true })
  | (EventOfJob & { readonly type: 'failed' } & JobFailure)
  | (EventOfJob & { readonly type: 'progress'; readonly progress: unknown })
  | (EventOfJob & { readonly type: 'log'; readonly line: string })
  /** `reason`: `rejected`, `deliveries exhausted`, `expired` or `overflow`. */
  | (EventOfJob & { readonly type: 'dead'; readonly reason: string; readonly error: string })
  /** `reason`: `cancelled`, `drained`, `discarded` or `replaced`. */
  | (EventOfJob & { readonly type: 'cancelled'; readonly reason: string })
  | { readonly type: 'gap'; readonly id?: undefined; readonly position: string };

export const EVENT_TYPES = {
  completed: 'JOB_EVENT_TYPE_COMPLETED',
  failed: 'JOB_EVENT_TYPE_FAILED',
  progress: 'JOB_EVENT_TYPE_PROGRESS',
  log: 'JOB_EVENT_TYPE_LOG',
  dead: 'JOB_EVENT_TYPE_DEAD',
  cancelled: 'JOB_EVENT_TYPE_CANCELLED',
} as const satisfies Record<Exclude<JobEvent['type'], 'gap'>, WireType>;

export const FINAL_TYPES: readonly WireType[] = [
  EVENT_TYPES.completed,
  EVENT_TYPES.dead,
  EVENT_TYPES.cancelled,
];

export const dateOf = (ms: number | undefined): Date | undefined => (ms ? new Date(ms) : undefined);

export const eventPosition = ({ topicId, nextOffset, lastEpoch }: EventPosition): string =>
  `${nextOffset}.${topicId}${lastEpoch === undefined ? '' : `.${lastEpoch}`}`;

export const positionAfter = (topicId: string, { offset, leaderEpoch }: JobEventOutput): string =>
  eventPosition({ topicId, nextOffset: offset + 1, lastEpoch: leaderEpoch });

/** Parses the `position` string of an event. Returns undefined if the value is not a valid position. */
export function parseEventPosition(position: unknown): EventPosition | undefined {
  const match =
    typeof position === 'string' ? /^(\d{1,15})\.([\w-]{1,36})(?:\.(\d{1,10}))?$/.exec(position) : null;
  if (match === null || Number(match[3]) >= 2 ** 31) return undefined;
  const [, nextOffset, topicId, lastEpoch] = match;
  return {
    topicId: topicId!,
    nextOffset: Number(nextOffset),
    lastEpoch: lastEpoch === undefined ? undefined : Number(lastEpoch),
  };
}

/** A place in an event log. */
export interface EventPosition {
  readonly topicId: string;
  readonly nextOffset: number;
  /**
   * The leader epoch of the log just before `nextOffset`. A broker uses it to detect that events which the
   * client has read were since replaced.
   */
  readonly lastEpoch?: number | undefined;
}

/** Decodes the stored bytes of a job's result or progress. */
export type JsonDecoder = (bytes: Uint8Array) => unknown;

/**
 * Parses a result or progress as JSON. Workers that do not use this library can store invalid JSON, which is
 * returned as text so that it does not stop an event listener.
 */
export function decodeJson(bytes: Uint8Array): unknown {
  if (bytes.length === 0) return undefined;
  const text = decodeUtf8(bytes);
  try {
    return parseExactly(text);
  } catch {
    return text;
  }
}

export function toJobFailure(event: JobEventOutput): JobFailure {
  const { attempt, text: error, stack, worker, startedMs, timeMs, retryAtMs } = event;
  const times = { startedAt: dateOf(startedMs), at: new Date(timeMs), retryAt: dateOf(retryAtMs) };
  return { attempt, error, stack: stack || undefined, worker, ...times };
}

/**
 * Converts an event from the wire format. Returns undefined for an event type that this version does not
 * know.
 */
export function toJobEvent(
  topicId: string,
  event: JobEventOutput,
  decode: JsonDecoder,
): JobEvent | undefined {
  const { id, name, attempt, timeMs, value, text, reason } = event;
  const position = positionAfter(topicId, event);
  const common = { id, name: name || undefined, attempt, at: new Date(timeMs), position };
  if (event.type === EVENT_TYPES.completed)
    return {
      type: 'completed',
      ...common,
      result: decode(value),
      ...(event.hasSuccessor && { hasSuccessor: true }),
    };
  if (event.type === EVENT_TYPES.failed) return { type: 'failed', ...common, ...toJobFailure(event) };
  if (event.type === EVENT_TYPES.progress) return { type: 'progress', ...common, progress: decode(value) };
  if (event.type === EVENT_TYPES.log) return { type: 'log', ...common, line: text };
  if (event.type === EVENT_TYPES.dead) return { type: 'dead', ...common, reason, error: text };
  return event.type === EVENT_TYPES.cancelled ? { type: 'cancelled', ...common, reason } : undefined;
}
