// Implements the calls of `Queue` that read results and events.
import { withTimeout } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { derivedJobId } from '@tidemark/record';
import type { JobEvent, JsonDecoder } from '../jobs/job-events.ts';
import type { JobHistory } from '../jobs/job-history.ts';
import { requireJobId } from '../jobs/job-ids.ts';
import type { JobEvents, JobEventsOptions, JobWaits } from '../jobs/job-waits.ts';
import { jobRequestHeaders } from '../queue/request-headers.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { durationMs, type Duration } from '../settings/duration.ts';
import { detached } from './detached.ts';
import type { SharedClients } from './shared-clients.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

export interface WaitOptions {
  /**
   * How long to wait before rejecting with REQUEST_TIMED_OUT. The job itself continues. Default: no limit.
   */
  readonly timeout?: Duration | undefined;
  /** Stops the wait when aborted. The call then rejects with the signal's reason, and the job continues. */
  readonly signal?: AbortSignal | undefined;
}

const waitOptions = createPropertyCheck<WaitOptions>({ timeout: true, signal: true });

export class QueueResults {
  readonly history: JobHistory;
  /**
   * Set while an `events()` listener is still looking up its start position. `Queue.add` waits for this
   * promise, so that the listener does not miss the events of the new job.
   */
  subscribing: Promise<unknown> | undefined;
  readonly #clients: SharedClients;
  readonly #queue: string;
  readonly #waits: JobWaits;

  constructor(clients: SharedClients, queue: string, decode: JsonDecoder) {
    const { history, waits } = clients.provisioner.admin.queues.resultCalls(decode);
    this.history = history;
    this.#waits = waits;
    this.#clients = clients;
    this.#queue = queue;
  }

  async wait(id: string, options: WaitOptions): Promise<unknown> {
    this.#clients.requireOpen();
    requireJobId(id);
    requireKnownProperties('wait', waitOptions, options);
    const { timeout, signal } = options;
    const timeoutMs = timeout === undefined ? undefined : durationMs('timeout', timeout);
    return detached(() => this.#waits.wait(this.#queue, id, { timeoutMs, signal }));
  }

  async waitForEnd(id: string, signal: AbortSignal): Promise<JobEvent> {
    requireJobId(id);
    return this.#waits.waitForEnd(this.#queue, id, signal);
  }

  events(options: JobEventsOptions): JobEvents {
    this.#clients.requireOpen();
    const isLive = options.id === undefined && options.after === undefined;
    const events = detached(() =>
      this.#waits.events(this.#queue, options, () => this.#requireNoPlainTopic()),
    );
    if (!isLive) return events;
    const subscribing = Promise.allSettled([this.subscribing, events.ready]).then(() => {
      if (this.subscribing === subscribing) this.subscribing = undefined;
    });
    this.subscribing = subscribing;
    return events;
  }

  /**
   * Throws if a plain topic has the queue's name. The queue can then never be created, so an event listener
   * would wait forever.
   */
  async #requireNoPlainTopic(): Promise<void> {
    const { topics, queues } = this.#clients.provisioner.admin;
    const [topic] = await topics.describeMany([this.#queue]);
    if (topic!.error !== undefined || (await queues.find(this.#queue)) !== undefined) return;
    throw new TidemarkError(
      'RESOURCE_NOT_FOUND',
      `${this.#queue} is a topic and not a queue, so it has no job events; read it as a topic`,
    );
  }

  /** Adds a job that expires after `timeoutMs`, and waits for it. */
  async request(write: BufferedWrite, timeoutMs: number): Promise<unknown> {
    this.#clients.requireOpen();
    const { clock } = this.#clients;
    const endMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => Math.max(0, Math.ceil(endMs - clock.monotonicMs()));
    const text = `${this.#queue}: the request got no result within ${timeoutMs} ms`;
    const expiresAtMs = Math.ceil(clock.wallMs() + timeoutMs);
    const add = () => detached(() => this.#add(write, expiresAtMs, leftMs));
    const added = await withTimeout(
      clock,
      timeoutMs,
      () => this.#clients.middleware.send('job', [write], add),
      () => undefined,
    ).catch((error: unknown) => {
      if (leftMs() > 0) throw error;
    });
    if (added === undefined || leftMs() === 0) throw new TidemarkError('REQUEST_TIMED_OUT', text);
    const { id, fromOffset } = added;
    return detached(() => this.#waits.waitForNew(this.#queue, id, fromOffset, leftMs())).catch(
      (cause: unknown) => {
        const isLate = cause instanceof TidemarkError && cause.error === 'REQUEST_TIMED_OUT';
        throw isLate ? new TidemarkError('REQUEST_TIMED_OUT', text, { cause }) : cause;
      },
    );
  }

  /**
   * Adds the job of a request. The end of the event log is read first, so a caller without permission to read
   * results fails before any worker runs the job.
   */
  async #add(write: BufferedWrite, expiresAtMs: number, leftMs: () => number) {
    const { provisioner } = this.#clients;
    const { eventLog } = provisioner.admin.queues;
    const endOffset = () => eventLog.endOffset(this.#queue, { timeoutMs: leftMs() });
    await write.setUp();
    const fromOffset = await endOffset().catch(async (error: unknown) => {
      if (!(error instanceof TidemarkError) || error.error !== 'RESOURCE_NOT_FOUND') throw error;
      await provisioner.restoreTopic(this.#queue);
      return endOffset();
    });
    const headers = [
      ...write.record.headers,
      ...jobRequestHeaders({ requesterId: eventLog.readerId, expiresAtMs }),
    ];
    const receipt = await this.#clients.writeRequest(
      { ...write, record: { ...write.record, headers } },
      leftMs(),
    );
    write.receipt = receipt;
    return { id: derivedJobId(receipt), fromOffset };
  }
}
