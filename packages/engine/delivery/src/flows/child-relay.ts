// Relays the final events of a flow's child jobs to the event log of their parent's queue.
//
// Contract: each event is retried until the parent's event log has stored or dropped it, and a new leader may
// send it again. An unavailable event log delays only the parents in its own queue.

import { BACKOFF, retry, settledWithin } from '@tidemark/async';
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
  /** Sends child outcomes to the leader of the parents' event log once, without retries. */
  readonly sendChildren: (ended: EndedChildren) => Promise<Failure | undefined>;
  readonly onFatal: (cause: unknown) => void;
}

const LANE_POLL_MS = 5;
const NO_RESULT = new Uint8Array(0);
/**
 * Maximum number of parent queues to which events are relayed concurrently. Each such lane keeps one read of
 * events in memory, up to about 2 MiB.
 */
const MAX_LANES = 64;
/**
 * How long the main loop waits for newly started sends before it reads on. An unresponsive parent queue
 * delays the other queues only once, by this time.
 */
const SEND_WAIT_MS = 100;

/** The offset range of this event log that contains the child events not yet relayed to one parent queue. */
interface Lane {
  from: number;
  to: number;
}

export const childRole = (record: RecordCursor): ParentLink | undefined =>
  record.headerCount === 0 ? undefined : parentLinkOf(record.headers());

export class ChildRelay {
  readonly #options: ChildRelayOptions;
  readonly #reader: EventReader<ParentLink>;
  /** The relays in progress, keyed by the topic ID of the parent queue. */
  readonly #lanes = new Map<string, Lane>();

  /** `reader` must have been created with `childRole`, so that it returns only the events of child jobs. */
  constructor(options: ChildRelayOptions, reader: EventReader<ParentLink>) {
    this.#options = options;
    this.#reader = reader;
  }

  get neededFrom(): number {
    return Math.min(...[...this.#lanes.values()].map(({ from }) => from));
  }

  /** Relays child events until the leadership ends. */
  async run(): Promise<void> {
    const { clock, sleeper, onFatal } = this.#options;
    for (let events = await this.#reader.next(); events !== undefined; events = await this.#reader.next()) {
      const byTopic = new Map<string, ReadEvent<ParentLink>[]>();
      for (const each of events)
        if (byTopic.get(each.role.topicId)?.push(each) === undefined) byTopic.set(each.role.topicId, [each]);
      const started: Promise<void>[] = [];
      for (const [topicId, own] of byTopic) {
        while (this.#lanes.size >= MAX_LANES && !this.#lanes.has(topicId) && !sleeper.isClosed)
          await sleeper.sleep(LANE_POLL_MS);
        const lane = this.#lanes.get(topicId);
        if (lane === undefined) started.push(this.#relay(topicId, own).catch(onFatal));
        else lane.to = own.at(-1)!.offset + 1;
      }
      if (started.length > 0) await settledWithin(clock, started, SEND_WAIT_MS);
    }
  }

  /**
   * Sends the events in `first` to one parent queue. Then it reads and sends the later events for that queue,
   * which `run` skips while this relay is busy.
   */
  async #relay(topicId: string, first: readonly ReadEvent<ParentLink>[]): Promise<void> {
    const lane = { from: first[0]!.offset, to: first.at(-1)!.offset + 1 };
    this.#lanes.set(topicId, lane);
    const ownRole = (record: RecordCursor): ParentLink | undefined => {
      const link = childRole(record);
      return link?.topicId === topicId ? link : undefined;
    };
    let read: Awaited<ReturnType<typeof readEvents<ParentLink>>> = { events: first, nextOffset: lane.to };
    // If the leadership ends, the lane deliberately stays in `#lanes`, so that a last checkpoint cannot skip
    // its unsent events.
    while (read !== undefined && (await this.#send(topicId, read.events))) {
      lane.from = read.nextOffset;
      if (lane.from >= lane.to) return void this.#lanes.delete(topicId);
      read = await readEvents(this.#options, ownRole, lane.from, lane.to);
    }
  }

  /**
   * Sends the children's outcomes, and retries until that succeeds. Resolves with false if the leadership
   * ends first.
   */
  async #send(topicId: string, events: readonly ReadEvent<ParentLink>[]): Promise<boolean> {
    const { partition, sleeper, onError, sendChildren } = this.#options;
    const children = events.flatMap((each) => {
      const outcome = toChildOutcome(each);
      return outcome === undefined ? [] : [{ token: each.role.token, outcome }];
    });
    if (children.length === 0) return true;
    const ended = { topicId: topicId as TopicId, logId: partition.topicId, children };
    const onPersistentError = (error: Failure): void =>
      onError(error, `reporting jobs of ${partition.topic} to their parents, which is retried`);
    return (
      (await retry(sleeper, { ...BACKOFF.background, onPersistentError }, () => sendChildren(ended))) ===
      undefined
    );
  }
}

function toChildOutcome({ id, event, role: { index } }: ReadEvent<ParentLink>): ChildOutcome | undefined {
  if (event.type === 'completed') return { index, id, type: 'completed', reason: '', result: event.result };
  if (event.type === 'dead')
    return { index, id, type: 'dead', reason: event.error || event.cause, result: NO_RESULT };
  return event.type === 'cancelled'
    ? { index, id, type: 'cancelled', reason: event.reason, result: NO_RESULT }
    : undefined;
}
