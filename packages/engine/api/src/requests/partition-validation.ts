// Validates requests that name partitions. Invalid names, ids, indexes, numbers above 2^53 - 1 and duplicate
// partitions are rejected with individual errors, so that the rest of the code only handles valid branded
// values.

import type { LongWork } from '@tidemark/async';
import {
  failure,
  type Failure,
  isFailure,
  isTopicId,
  isTopicName,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { MalformedRequest } from '@tidemark/messages';
import type { PartitionAddress } from '@tidemark/replica';

/** The identifying fields of every partition message. */
export interface WirePartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

/** More partitions than fit into the largest default heap of a broker. */
const MAX_PARTITIONS = 100_000;

/** Throws `MalformedRequest` if a request names more partitions than a broker can have. */
export function checkPartitionCount({ partitions }: { readonly partitions: readonly unknown[] }): void {
  if (partitions.length <= MAX_PARTITIONS) return;
  throw new MalformedRequest(
    `the request has ${partitions.length} partitions, above the limit of ${MAX_PARTITIONS}`,
  );
}

type CheckResult<T> = { readonly ok: true; readonly value: T } | Failure;

export function checkTopicName(text: string): TopicName | Failure {
  if (isTopicName(text)) return text;
  const shown = JSON.stringify(text.length > 64 ? `${text.slice(0, 64)}...` : text);
  return failure(
    'INVALID_TOPIC_EXCEPTION',
    `${shown} is not a topic name: use 1 to 249 of a-z A-Z 0-9 . _ - and neither "." nor ".."`,
  );
}

export function checkTopicId(text: string): TopicId | Failure {
  if (isTopicId(text)) return text;
  return failure(
    'INVALID_REQUEST',
    'a topic ID must have 22 characters of base64url, as returned by CreateTopics',
  );
}

export function checkPartitionAddress(wire: WirePartition): PartitionAddress | Failure {
  if (wire.topic === '' && wire.topicId === '') {
    return failure('INVALID_REQUEST', 'the partition has neither a topic name nor a topic ID');
  }
  const topic = wire.topic === '' ? undefined : checkTopicName(wire.topic);
  if (typeof topic === 'object') return topic;
  const topicId = wire.topicId === '' ? undefined : checkTopicId(wire.topicId);
  if (typeof topicId === 'object') return topicId;
  if (wire.partition < 0) {
    return failure(
      'INVALID_REQUEST',
      `partition ${wire.partition} is negative; partitions are numbered from 0`,
    );
  }
  return { topic, topicId, partition: wire.partition as PartitionIndex };
}

/** Validates an int64 field that contains an offset. */
export function checkOffset(value: number, field: string): Offset | Failure {
  if (Number.isSafeInteger(value) && value >= 0) return value as Offset;
  return failure(
    'INVALID_REQUEST',
    `${field} is ${value < 0 ? value : 'beyond 2^53 - 1'}; an offset is 0 to 2^53 - 1`,
  );
}

/** Validates an optional leader epoch. If it is absent or -1, it is not checked. */
export function checkEpoch(value: number | undefined, field: string): LeaderEpoch | undefined | Failure {
  if (value === undefined || value === -1) return undefined;
  if (value >= 0) return value as LeaderEpoch;
  return failure('INVALID_REQUEST', `${field} is ${value}; an epoch is 0 or more`);
}

/**
 * Validates every partition of a request, passes the valid ones to `run` in one call, and returns all results
 * in request order. `run` is called before the first `await` and must return its results in the given order.
 * All occurrences of a duplicate partition are rejected, because it is unclear which one was intended.
 */
export async function handlePartitions<Wire extends WirePartition, Domain, Result, Response>(
  wires: readonly Wire[],
  check: (wire: Wire, address: PartitionAddress) => Domain | Failure,
  run: (accepted: readonly Domain[]) => Promise<readonly Result[]> | readonly Result[],
  respond: (wire: Wire, result: Result | Failure) => Response,
  repeated = findRepeated(wires),
): Promise<Response[]> {
  const accepted: Domain[] = [];
  const outcomes: (Failure | undefined)[] = [];
  for (const wire of wires) {
    const outcome = checkOne(wire, repeated, check);
    if (isFailure(outcome)) outcomes.push(outcome);
    else {
      outcomes.push(undefined);
      accepted.push(outcome.value);
    }
  }
  const results = accepted.length === 0 ? [] : await run(accepted);
  let next = 0;
  return wires.map((wire, at) => respond(wire, outcomes[at] ?? results[next++]!));
}

/**
 * Like `handlePartitions`, for requests whose partitions are independent and need not start at once. `run` is
 * called for each slice of them.
 */
export function handlePartitionsInTurns<Wire extends WirePartition, Domain, Result, Response>(
  work: LongWork,
  wires: readonly Wire[],
  check: (wire: Wire, address: PartitionAddress) => Domain | Failure,
  run: (accepted: readonly Domain[]) => Promise<readonly Result[]> | readonly Result[],
  respond: (wire: Wire, result: Result | Failure) => Response,
): Promise<Response[]> {
  const repeated = findRepeated(wires);
  return work.inSlices(wires, (slice) => handlePartitions(slice, check, run, respond, repeated));
}

/** Up to this many partitions are compared in pairs, which is cheaper than building a map. */
const MAX_COMPARED = 16;

const topicOf = ({ topic, topicId }: WirePartition): string => (topicId === '' ? topic : topicId);

/**
 * A cheap pre-check for duplicate partitions. Returns false only if all partitions are distinct. For long
 * lists, it returns true without checking.
 */
export function mayRepeatPartition(wires: readonly WirePartition[]): boolean {
  if (wires.length > MAX_COMPARED) return true;
  for (let at = 1; at < wires.length; at++) {
    const wire = wires[at]!;
    for (let before = 0; before < at; before++) {
      if (wires[before]!.partition === wire.partition && topicOf(wires[before]!) === topicOf(wire))
        return true;
    }
  }
  return false;
}

const NONE: ReadonlySet<WirePartition> = new Set();

/** Returns the entries whose partition occurs more than once. */
export function findRepeated(wires: readonly WirePartition[]): ReadonlySet<WirePartition> {
  if (!mayRepeatPartition(wires)) return NONE;
  const repeated = new Set<WirePartition>();
  const firsts = new Map<string, Map<number, WirePartition>>();
  for (const wire of wires) {
    let ofTopic = firsts.get(topicOf(wire));
    if (ofTopic === undefined) firsts.set(topicOf(wire), (ofTopic = new Map<number, WirePartition>()));
    const first = ofTopic.get(wire.partition);
    if (first === undefined) ofTopic.set(wire.partition, wire);
    else repeated.add(first).add(wire);
  }
  return repeated;
}

function checkOne<Wire extends WirePartition, Domain>(
  wire: Wire,
  repeated: ReadonlySet<WirePartition>,
  check: (wire: Wire, address: PartitionAddress) => Domain | Failure,
): CheckResult<Domain> {
  const address = checkPartitionAddress(wire);
  if ('ok' in address) return address;
  if (repeated.has(wire)) {
    return failure(
      'INVALID_REQUEST',
      `the request contains partition ${wire.partition} of ${wire.topic || wire.topicId} more than once`,
    );
  }
  const value = check(wire, address);
  return isFailure(value) ? value : { ok: true, value };
}
