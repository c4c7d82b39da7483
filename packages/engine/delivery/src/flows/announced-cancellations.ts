// Writes the `cancelled` event of a job in a flow if the broker that has cancelled it has stopped before that.
//
// Contract: a cancellation is announced in the event log before it is stored. The announcement stays open until the job has a final event, or has
// left its position. Until then, this class asks from time to time whether the cancellation is stored.

import { Backoff, Semaphore } from '@tidemark/async';
import type { ScheduleClient, ShareStateClient } from '@tidemark/coordinators';
import { isFailure, type Offset } from '@tidemark/core';
import { encodeJobEvent, includesOffset, isFinalJobEvent, type JobEvent } from '@tidemark/queue';
import type { MetadataImage } from '@tidemark/controller';
import { buildEventBatch } from '../job-events/event-log-messages.ts';
import type { EventLogs } from '../job-events/event-logs.ts';
import { JOB_ID_STATE_GROUP } from '../share-partition/share-partitions.ts';
import type { FlowEvent, FlowEventReader, FlowLogSource } from './flow-event-reader.ts';

export interface AnnouncedCancellationsOptions extends FlowLogSource {
  readonly image: () => MetadataImage;
  readonly eventLogs: Pick<EventLogs, 'call'>;
  readonly schedules: Pick<ScheduleClient, 'send'>;
  readonly states: Pick<ShareStateClient, 'committed'>;
  readonly onFatal: (cause: unknown) => void;
}

type Reader = Pick<FlowEventReader<unknown>, 'catchUp'>;
type Announcement = FlowEvent<unknown> & { readonly event: JobEvent<'cancelling'> };

/** The broker that cancels the job usually reports it long before the first check. */
const CHECK = { firstMs: 3_000, maxMs: 30_000 };
const TIMEOUT_MS = 2_000;
const MAX_CHECKS = 64;

const keyOf = ({ topicId, partition, offset }: JobEvent): string => `${topicId}:${partition}:${offset}`;

export class AnnouncedCancellations {
  readonly #options: AnnouncedCancellationsOptions;
  readonly #reader: Reader;
  /** By the position of the job, in the order of the log. */
  readonly #open = new Map<string, Announcement>();
  readonly #checks = new Semaphore(MAX_CHECKS);
  #isChecking = false;

  /** The events of `reader` must be passed to `apply`. */
  constructor(options: AnnouncedCancellationsOptions, reader: Reader) {
    this.#options = options;
    this.#reader = reader;
  }

  get neededFrom(): number {
    return this.#open.values().next().value?.offset ?? Infinity;
  }

  apply(events: readonly FlowEvent<unknown>[]): void {
    for (const each of events) {
      const { event } = each;
      if (event.type === 'cancelling' && !this.#open.has(keyOf(event)))
        this.#open.set(keyOf(event), { ...each, event });
      else if (this.#open.size > 0 && isFinalJobEvent(event.type)) this.#open.delete(keyOf(event));
    }
    if (this.#open.size > 0 && !this.#isChecking) this.#checkAll().catch(this.#options.onFatal);
  }

  async #checkAll(): Promise<void> {
    const { sleeper } = this.#options;
    const backoff = new Backoff(CHECK);
    this.#isChecking = true;
    while (this.#open.size > 0 && !sleeper.isClosed) {
      const announcements = [...this.#open.values()];
      await sleeper.sleep(backoff.next());
      await Promise.all(announcements.map((each) => this.#checks.run(() => this.#check(each))));
    }
    this.#isChecking = false;
  }

  async #check(announcement: Announcement): Promise<void> {
    const { clock, eventLogs, partition, sleeper } = this.#options;
    const { id, event, headers } = announcement;
    const isOpen = (): boolean => !sleeper.isClosed && this.#open.get(keyOf(event)) === announcement;
    if (!isOpen()) return;
    const outcome = await (event.isDelayed ? this.#outcomeOfDelayed(event) : this.#outcomeInLog(event));
    if (outcome === 'moved') this.#open.delete(keyOf(event));
    // A job that has ended in another way has its final event in the log by now.
    if (outcome !== 'ended' || !(await this.#reader.catchUp(TIMEOUT_MS)) || !isOpen()) return;
    const value = encodeJobEvent({ ...event, type: 'cancelled' });
    const bytes = buildEventBatch([{ id, value, headers }], clock.wallMs());
    await eventLogs.call(partition.topicId, 'append', { batches: [{ bytes }] });
  }

  /** Undefined: the job still waits, or that is not known. */
  async #outcomeOfDelayed({ topicId, partition, offset }: JobEvent): Promise<'ended' | 'moved' | undefined> {
    const request = { destination: { topicId, partition }, offset: offset as Offset };
    const response = await this.#options.schedules.send('locate', request);
    if (isFailure(response) || response.result === 'WAITING') return undefined;
    return response.result === 'CANCELLED' ? 'ended' : 'moved';
  }

  async #outcomeInLog({ topicId, partition, offset }: JobEvent): Promise<'ended' | undefined> {
    const { image, states, sleeper } = this.#options;
    const read = (groupId: string) => states.committed({ groupId, topicId, partition }, sleeper, TIMEOUT_MS);
    const ids = await read(JOB_ID_STATE_GROUP);
    const cancelled = isFailure(ids) ? [] : ids.batches.filter(({ state }) => state !== 'available');
    if (includesOffset(cancelled, offset)) return 'ended';
    // The job IDs forget a cancellation when the group has passed it.
    const queue = image().topicById(topicId)?.name;
    const group = queue === undefined ? undefined : await read(queue);
    return group !== undefined && !isFailure(group) && group.startOffset > offset ? 'ended' : undefined;
  }
}
