// What the requests about scheduled records have in common. The leader of the partition answers them, because it knows which records are on their
// way to `__schedules`.

import {
  deliveryOutcome,
  type CallAnswer,
  type CallRequest,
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
import type { Requester } from '@tidemark/schedule';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node.ts';
import { checkAddress, type WirePartition } from '../partitions.ts';

type Destination = CallRequest<'cancel'>['destination'];

interface Answered {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly error: ErrorDetail | null;
}

const MAX_ITEMS = 1_000;
const TIMEOUT_MS = 10_000;
const ACCEPTED_MS = 1_000;
/** With these results, the coordinator only knows that the record does not wait and was not cancelled. */
const MISSING = ['NOT_FOUND', 'ALREADY_DELIVERED'];

/**
 * Calls `answer` for each item whose partition this broker leads, after `__schedules` has accepted the records below `endOf`. `deleted` is the
 * result for the ID of a topic that was deleted.
 */
export async function answerEach<Wire extends WirePartition, Fields extends object>(
  { metadata, replicas, scheduleForwarder }: BrokerContext,
  wires: readonly Wire[],
  endOf: (wire: Wire, partition: Partition) => number,
  answer: (wire: Wire, destination: Destination, topic: TopicName) => Promise<Fields | Failure>,
  deleted?: Fields,
): Promise<(Answered & Partial<Fields>)[]> {
  if (wires.length > MAX_ITEMS) {
    throw new MalformedRequest(`the request has ${wires.length} entries, above the limit of ${MAX_ITEMS}`);
  }
  let barrier: Promise<unknown> | undefined;
  const run = async (wire: Wire): Promise<Fields | Failure> => {
    const address = checkAddress(wire);
    if (isFailure(address)) return address;
    const partition = replicas.findPartition(address);
    if (isFailure(partition)) {
      if (partition.error !== 'UNKNOWN_TOPIC_ID' || deleted === undefined) return partition;
      // The topic may be newer than the metadata of this broker.
      const isCurrent = !isFailure(await (barrier ??= metadata.readBarrier(TIMEOUT_MS)));
      return isCurrent && metadata.image.topicById(address.topicId!) === undefined ? deleted : partition;
    }
    const refused = partition.checkLeader(undefined);
    if (refused !== undefined) return refused;
    if (isInternalTopic(partition.topic)) {
      return failure('INVALID_TOPIC_EXCEPTION', `${partition.topic} has no scheduled records`);
    }
    const endOffset = endOf(wire, partition) as Offset;
    const late = await scheduleForwarder.accepted(partition, endOffset, ACCEPTED_MS);
    if (late !== undefined) return late;
    return answer(wire, { topicId: partition.topicId, partition: partition.index }, partition.topic);
  };
  return Promise.all(
    wires.map(async (wire) => {
      const { topic, topicId, partition } = wire;
      const fields = await run(wire);
      const named = { topic, topicId, partition };
      return isFailure(fields)
        ? ({ ...named, error: failureDetail(fields) } as Answered & Partial<Fields>)
        : { ...named, error: null, ...fields };
    }),
  );
}

/** The coordinator decides whether the caller may change a record, because only it knows the owner. */
export const requesterOf = ({ authorizer }: BrokerContext, caller: Caller, topic: TopicName): Requester => ({
  caller,
  mayDelete: authorizer.allows(caller, 'delete', 'topic', topic),
});

/** Changes a waiting record. */
export async function changeScheduled(
  context: BrokerContext,
  call: 'cancel' | 'reschedule',
  request: CallRequest<'reschedule'>,
): Promise<CallAnswer<'cancel'> | Failure> {
  const ask = (): Promise<CallAnswer<'cancel'> | Failure> =>
    askSchedules(context, call, request, { result: 'NOT_FOUND' });
  const first = await ask();
  if (isFailure(first) || !MISSING.includes(first.result)) return first;
  // If there is a new leader that this broker has not heard of, the record can still be on its way from there to the coordinator.
  const confirmed = await context.metadata.readBarrier(TIMEOUT_MS);
  if (isFailure(confirmed)) return confirmed;
  const partition = context.replicas.findPartition({ topic: undefined, ...request.destination });
  if (isFailure(partition)) return partition;
  const refused =
    partition.checkLeader(undefined) ??
    (await context.scheduleForwarder.accepted(partition, (request.offset + 1) as Offset, ACCEPTED_MS));
  if (refused !== undefined) return refused;
  const answer = await ask();
  if (isFailure(answer) || !MISSING.includes(answer.result)) return answer;
  return deliveryOutcome(partition.log, request.offset);
}

/** Asks the coordinator, with retries. `none` is the answer if no record was ever scheduled. */
export async function askSchedules<T extends ScheduleCall>(
  { schedules }: BrokerContext,
  call: T,
  request: CallRequest<T>,
  none: CallAnswer<T>,
): Promise<CallAnswer<T> | Failure> {
  return schedules.isUsed ? schedules.askWithin(call, request, TIMEOUT_MS) : none;
}
