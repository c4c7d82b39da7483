// What the requests about scheduled records have in common. The leader of the partition serves them, because
// it knows which records are on their way to `__schedules`.

import {
  deliveryOutcome,
  type ScheduleCallResponse,
  type ScheduleCallRequest,
  type ScheduleCall,
} from '@tidemark/coordinators';
import {
  failure,
  isFailure,
  isInternalTopic,
  type Failure,
  type Offset,
  type TopicName,
} from '@tidemark/core';
import { failureDetail, MalformedRequest, type ErrorDetail } from '@tidemark/messages';
import type { Partition } from '@tidemark/replica';
import type { ScheduleChangeRequester } from '@tidemark/schedule';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node-context.ts';
import { checkPartitionAddress, type WirePartition } from '../partition-validation.ts';

type Destination = ScheduleCallRequest<'cancel'>['destination'];

interface ItemResponse {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly error: ErrorDetail | null;
}

export const MAX_RECURRING_NAME_LENGTH = 249;
const DEFAULT_MAX_ENTRIES = 1_000;
const TIMEOUT_MS = 10_000;
const ACCEPTED_MS = 1_000;
/**
 * Inconclusive results. They only mean that the coordinator knows the record neither as waiting nor as
 * cancelled, so the leader has to find out what happened to it.
 */
const MISSING = ['NOT_FOUND', 'ALREADY_DELIVERED'];

/**
 * Calls `respond` for each item whose partition this broker leads. Before that, it waits until the internal
 * topic `__schedules` has accepted the partition's scheduled records below the offset that `endOf` returns.
 * `deleted` is the result for an item that names the ID of a deleted topic.
 */
export async function handleScheduleItems<Wire extends WirePartition, Fields extends object>(
  { metadata, replicas, scheduleForwarder }: BrokerContext,
  wires: readonly Wire[],
  endOf: (wire: Wire, partition: Partition) => number,
  respond: (wire: Wire, destination: Destination, topic: TopicName) => Promise<Fields | Failure>,
  deleted?: Fields,
): Promise<(ItemResponse & Partial<Fields>)[]> {
  if (wires.length > DEFAULT_MAX_ENTRIES) {
    throw new MalformedRequest(
      `the request has ${wires.length} entries, above the limit of ${DEFAULT_MAX_ENTRIES}`,
    );
  }
  let barrier: Promise<unknown> | undefined;
  const run = async (wire: Wire): Promise<Fields | Failure> => {
    const address = checkPartitionAddress(wire);
    if (isFailure(address)) return address;
    const partition = replicas.findPartition(address);
    if (isFailure(partition)) {
      if (partition.error !== 'UNKNOWN_TOPIC_ID' || deleted === undefined) return partition;
      // The topic may be newer than the metadata of this broker.
      const isCurrent = !isFailure(await (barrier ??= metadata.readBarrier(TIMEOUT_MS)));
      return isCurrent && metadata.image.topicById(address.topicId!) === undefined ? deleted : partition;
    }
    const error = partition.checkLeader(undefined);
    if (error !== undefined) return error;
    if (isInternalTopic(partition.topic)) {
      return failure('INVALID_TOPIC_EXCEPTION', `${partition.topic} has no scheduled records`);
    }
    const endOffset = endOf(wire, partition) as Offset;
    const late = await scheduleForwarder.accepted(partition, endOffset, ACCEPTED_MS);
    if (late !== undefined) return late;
    return respond(wire, { topicId: partition.topicId, partition: partition.index }, partition.topic);
  };
  return Promise.all(
    wires.map(async (wire) => {
      const { topic, topicId, partition } = wire;
      const fields = await run(wire);
      const named = { topic, topicId, partition };
      return isFailure(fields)
        ? ({ ...named, error: failureDetail(fields) } as ItemResponse & Partial<Fields>)
        : { ...named, error: null, ...fields };
    }),
  );
}

/**
 * Returns the caller's identity, and whether the caller may also change other users' scheduled records. The
 * coordinator makes the final decision, because only it knows a record's owner.
 */
export const requesterOf = (
  { authorizer }: BrokerContext,
  caller: Caller,
  topic: TopicName,
): ScheduleChangeRequester => ({
  caller,
  mayDelete: authorizer.allows(caller, 'delete', 'topic', topic),
});

/**
 * Returns the leader epoch in a request, or undefined if there is none. Clients copy the value from a produce
 * receipt, in which an unknown epoch is -1.
 */
export const requestedLeaderEpoch = ({
  leaderEpoch = -1,
}: {
  readonly leaderEpoch?: number;
}): number | undefined => (leaderEpoch < 0 ? undefined : leaderEpoch);

/** Cancels or reschedules a scheduled record that has not been delivered yet. */
export async function changeScheduledRecord(
  context: BrokerContext,
  call: 'cancel' | 'reschedule',
  request: ScheduleCallRequest<'reschedule'>,
): Promise<ScheduleCallResponse<'cancel'> | Failure> {
  const send = (): Promise<ScheduleCallResponse<'cancel'> | Failure> =>
    callScheduleCoordinator(context, call, request, { result: 'NOT_FOUND' });
  const first = await send();
  if (isFailure(first) || !MISSING.includes(first.result)) return first;
  // Confirm this broker's leadership before trusting the result. If a new leader has taken over unnoticed,
  // the record may still be on its way from that leader to the coordinator.
  const confirmed = await context.metadata.readBarrier(TIMEOUT_MS);
  if (isFailure(confirmed)) return confirmed;
  const partition = context.replicas.findPartition({ topic: undefined, ...request.destination });
  if (isFailure(partition)) return partition;
  const error =
    partition.checkLeader(undefined) ??
    (await context.scheduleForwarder.accepted(partition, (request.offset + 1) as Offset, ACCEPTED_MS));
  if (error !== undefined) return error;
  const response = await send();
  if (isFailure(response) || !MISSING.includes(response.result)) return response;
  if (partition.log.isReplaced(request.offset, request.leaderEpoch)) return { result: 'NOT_FOUND' };
  return deliveryOutcome(partition.log, request.offset);
}

/** Queries the coordinator, with retries. `none` is the result if no record was ever scheduled. */
export async function callScheduleCoordinator<T extends ScheduleCall>(
  { schedules }: BrokerContext,
  call: T,
  request: ScheduleCallRequest<T>,
  none: ScheduleCallResponse<T>,
): Promise<ScheduleCallResponse<T> | Failure> {
  return schedules.isUsed ? schedules.sendWithTimeout(call, request, TIMEOUT_MS) : none;
}
