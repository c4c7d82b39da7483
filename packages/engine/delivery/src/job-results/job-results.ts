// Serves the results and events of the queues whose event logs this broker leads.

import { failure, type Clock, type Failure } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { checkLeaderCaughtUp } from '../scan/scan-records.ts';
import { JobEventIndex } from './job-event-index.ts';
import { JobEventSession } from './job-event-session.ts';

/** Maximum number of pending queries per session and per broker. A query takes less than 2 KiB of memory. */
const MAX_QUERIES = { ofSession: 50_000, ofBroker: 200_000 };

export class JobResults {
  readonly #clock: Clock;
  readonly #codecs: Codecs;
  /** The index for each leadership of an event log. It is garbage collected with the leadership. */
  readonly #indexes = new WeakMap<object, JobEventIndex>();
  readonly #sessions = new Set<JobEventSession>();

  constructor({ clock, codecs }: { readonly clock: Clock; readonly codecs: Codecs }) {
    this.#clock = clock;
    this.#codecs = codecs;
  }

  /**
   * Opens a query session on `partition`, which must be an event log. The caller must pass the session to
   * `close` when it is done.
   */
  open(partition: Partition): JobEventSession | Failure {
    const error = checkLeaderCaughtUp(partition);
    if (error !== undefined) return error;
    const index =
      this.#indexes.get(partition.leading!) ??
      new JobEventIndex({ partition, clock: this.#clock, codecs: this.#codecs });
    this.#indexes.set(partition.leading!, index);
    const session = new JobEventSession(index);
    this.#sessions.add(session);
    return session;
  }

  close(session: JobEventSession): void {
    this.#sessions.delete(session);
    session.close();
  }

  /** Whether a client has an open stream on this event log, and so may be waiting for its next events. */
  hasSessions(partition: Partition): boolean {
    return this.#indexes.get(partition.leading ?? partition)?.appends.isUsed === true;
  }

  /** THROTTLING_QUOTA_EXCEEDED if the session cannot take `count` more queries. */
  checkRoom(session: JobEventSession, count: number): Failure | undefined {
    let total = count;
    for (const { size } of this.#sessions) total += size;
    if (session.size + count <= MAX_QUERIES.ofSession && total <= MAX_QUERIES.ofBroker) return undefined;
    const message = `too many calls wait for jobs: the limit is ${MAX_QUERIES.ofSession} for a client and queue, and ${MAX_QUERIES.ofBroker} for a broker. Follow the events of the queue instead`;
    return failure('THROTTLING_QUOTA_EXCEEDED', message);
  }
}
