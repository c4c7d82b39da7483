// Passes the final events of children on to the event logs of their parents.
//
// Contract: each one is sent until that log has it, or does not want it. A new leader may send it again. A log that is not available
// delays only its own parents.

import { retry, settledWithin } from '@tidemark/async';
import { listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import type { Failure, TopicId } from '@tidemark/core';
import { childOutcomeCodec, type ChildOutcome } from '@tidemark/queue';
import { parentLinkOf, type ParentLink, type RecordCursor } from '@tidemark/record';
import {
  readEvents,
  type EventLogSource,
  type EventReader,
  type ReadEvent,
} from '../job-events/event-reader.ts';

export const endedChildrenCodec = struct({
  /** The topic of the parents' queue. */
  topicId: uuid<TopicId>(),
  /** The event log of the children's queue. */
  logId: uuid<TopicId>(),
  children: listOf(struct({ token: text, outcome: childOutcomeCodec })),
});
export type EndedChildren = CodecValue<typeof endedChildrenCodec>;

export interface ChildRelayOptions extends EventLogSource {
  /** Makes one attempt. */
  readonly sendChildren: (ended: EndedChildren) => Promise<Failure | undefined>;
  readonly onFatal: (cause: unknown) => void;
}

export const FLOW_RETRY = { firstMs: 5, maxMs: 1_000, isRetriable: (): boolean => true };
const NO_RESULT = new Uint8Array(0);
/** A lane has the events of a read in memory, which is up to about 2 MiB. */
const MAX_LANES = 64;
/** The other queues wait this long for one that does not respond, once. */
const PATIENCE_MS = 100;

/** The children of one parents' queue that are not reported yet are in this range of the log. */
interface Lane {
  from: number;
  to: number;
}

export const childRole = (record: RecordCursor): ParentLink | undefined =>
  record.headerCount === 0 ? undefined : parentLinkOf(record.headers());

export class ChildRelay {
  readonly #options: ChildRelayOptions;
  readonly #reader: EventReader<ParentLink>;
  /** By the topic of the parents' queue. */
  readonly #lanes = new Map<string, Lane>();

  /** `reader` has `childRole`. */
  constructor(options: ChildRelayOptions, reader: EventReader<ParentLink>) {
    this.#options = options;
    this.#reader = reader;
  }

  get neededFrom(): number {
    return Math.min(...[...this.#lanes.values()].map(({ from }) => from));
  }

  /** Resolves at the end of the leadership. */
  async run(): Promise<void> {
    const { clock, sleeper, onFatal } = this.#options;
    for (let events = await this.#reader.next(); events !== undefined; events = await this.#reader.next()) {
      const byTopic = new Map<string, ReadEvent<ParentLink>[]>();
      for (const each of events)
        if (byTopic.get(each.role.topicId)?.push(each) === undefined) byTopic.set(each.role.topicId, [each]);
      const started: Promise<void>[] = [];
      for (const [topicId, own] of byTopic) {
        while (this.#lanes.size >= MAX_LANES && !this.#lanes.has(topicId) && !sleeper.isClosed)
          await sleeper.sleep(FLOW_RETRY.firstMs);
        const lane = this.#lanes.get(topicId);
        if (lane === undefined) started.push(this.#relay(topicId, own).catch(onFatal));
        else lane.to = own.at(-1)!.offset + 1;
      }
      if (started.length > 0) await settledWithin(clock, started, PATIENCE_MS);
    }
  }

  /** Sends these events, and then reads those of the same queue that `run` has passed in the meantime. */
  async #relay(topicId: string, first: readonly ReadEvent<ParentLink>[]): Promise<void> {
    const lane = { from: first[0]!.offset, to: first.at(-1)!.offset + 1 };
    this.#lanes.set(topicId, lane);
    const ownRole = (record: RecordCursor): ParentLink | undefined => {
      const link = childRole(record);
      return link?.topicId === topicId ? link : undefined;
    };
    let read: Awaited<ReturnType<typeof readEvents<ParentLink>>> = { events: first, nextOffset: lane.to };
    // The checkpoint of a leadership that has ended must not pass the lane, so the lane stays then.
    while (read !== undefined && (await this.#send(topicId, read.events))) {
      lane.from = read.nextOffset;
      if (lane.from >= lane.to) return void this.#lanes.delete(topicId);
      read = await readEvents(this.#options, ownRole, lane.from, lane.to);
    }
  }

  /** Resolves with false at the end of the leadership. */
  async #send(topicId: string, events: readonly ReadEvent<ParentLink>[]): Promise<boolean> {
    const { partition, sleeper, onError, sendChildren } = this.#options;
    const children = events.flatMap((each) => {
      const outcome = outcomeOf(each);
      return outcome === undefined ? [] : [{ token: each.role.token, outcome }];
    });
    if (children.length === 0) return true;
    const ended = { topicId: topicId as TopicId, logId: partition.topicId, children };
    const onPersistentError = (error: Failure): void =>
      onError(error, `reporting jobs of ${partition.topic} to their parents, which is retried`);
    return (
      (await retry(sleeper, { ...FLOW_RETRY, onPersistentError }, () => sendChildren(ended))) === undefined
    );
  }
}

function outcomeOf({ id, event, role: { index } }: ReadEvent<ParentLink>): ChildOutcome | undefined {
  if (event.type === 'completed') return { index, id, type: 'completed', reason: '', result: event.result };
  if (event.type === 'dead')
    return { index, id, type: 'dead', reason: event.error || event.cause, result: NO_RESULT };
  return event.type === 'cancelled'
    ? { index, id, type: 'cancelled', reason: event.reason, result: NO_RESULT }
    : undefined;
}
