// A member of a share group for a client. Locks are renewed until the client acknowledges the record, at most for its processing timeout.

import { ShareConsumer, type ShareRecord } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import type { ConsumeAcknowledgeOutput } from '@tidemark/messages';
import {
  deliverRecords,
  LEAVE_TIMEOUT_MS,
  recordsNotHeldError,
  type GroupMember,
  type MemberOptions,
} from './group-member.ts';
import type { RetainedRecord } from './retained-memory.ts';

type AnyJob = ShareRecord<Uint8Array, Uint8Array>;

const NO_CONTENT: RetainedRecord = { headers: [], keyBytes: null, valueBytes: null };

export class ShareGroupMember implements GroupMember {
  readonly #options: MemberOptions;
  readonly #queue: ShareConsumer;
  readonly #leaving = new AbortController();
  readonly #delivering: Promise<void>;
  /** The jobs that the client has, by ID. */
  readonly #open = new Map<number, AnyJob>();
  /** The IDs of these jobs and of those whose result is being stored. */
  readonly #jobs = new Map<AnyJob, number>();
  readonly #storing = new Set<Promise<void>>();
  #lastId = 0;

  constructor(options: MemberOptions) {
    const { join, connection, caller, fetchBytes, outbox } = options;
    const { groupId, topics, maxRecords, processingMs } = join;
    this.#options = options;
    const notify = (error: unknown): void => outbox.error(TidemarkError.wrap(error));
    this.#queue = new ShareConsumer({
      ...connection,
      groupId,
      topics,
      onError: notify,
      maxProcessingMs: processingMs,
      forwardsJobs: true,
      onLate: (job, error) => outbox.error(error, [this.#jobs.get(job)!]),
      config: {
        'client.id': caller.clientId,
        'fetch.max.bytes': fetchBytes,
        'max.poll.records': maxRecords,
        'share.acquire.mode': 'record_limit',
      },
    });
    const { signal } = this.#leaving;
    let jobs = this.#queue.jobs({ signal });
    const read = async (): Promise<AnyJob | undefined> => {
      try {
        return (await jobs.next()).value ?? undefined;
      } catch (error) {
        // The iteration has ended. The next one joins the group again.
        jobs = this.#queue.jobs({ signal });
        throw error;
      }
    };
    this.#delivering = deliverRecords(options, signal, read, (job) => this.#deliver(job));
  }

  acknowledge(request: ConsumeAcknowledgeOutput): void {
    const unknown: number[] = [];
    for (const id of request.ids) {
      const job = this.#open.get(id);
      if (job === undefined) unknown.push(id);
      else this.#end(job, resultOf(job, request));
    }
    if (unknown.length > 0) this.#options.outbox.error(recordsNotHeldError(unknown), unknown);
  }

  async leave(isRegular: boolean): Promise<void> {
    this.#leaving.abort();
    this.#options.credit.close();
    await this.#delivering;
    // If the connection has failed, one of the records may be the cause, so they become suspects.
    if (isRegular) for (const job of this.#open.values()) this.#end(job, job.release(), false);
    await this.#queue.close({ timeoutMs: LEAVE_TIMEOUT_MS, hasCrashed: !isRegular });
    await Promise.all(this.#storing);
  }

  #deliver(job: AnyJob): void {
    const { credit, outbox } = this.#options;
    const { record, deliveryCount, signal } = job;
    const id = ++this.#lastId;
    this.#open.set(id, job);
    this.#jobs.set(job, id);
    credit.use(record);
    signal.addEventListener('abort', () => {
      outbox.error(TidemarkError.wrap(signal.reason), [id]);
      this.#forget(job);
    });
    outbox.record({ id, record, deliveryCount, onSent: (sent) => this.#sent(sent) });
  }

  /** The job stays until the client acknowledges it, but needs only the position of its record. The content would keep its batch in memory. */
  #sent(record: AnyJob['record']): void {
    this.#options.credit.freed(record);
    Object.assign(record, NO_CONTENT);
  }

  /** `stored` resolves with false if others get the record. `onLate` then notifies the client. */
  #end(job: AnyJob, stored: Promise<boolean>, isWanted = true): void {
    const id = this.#jobs.get(job)!;
    this.#open.delete(id);
    const storing = stored.then((isStored) => {
      if (isStored && isWanted) this.#options.outbox.acknowledged([id]);
      this.#forget(job);
      this.#storing.delete(storing);
    });
    this.#storing.add(storing);
  }

  #forget(job: AnyJob): void {
    this.#open.delete(this.#jobs.get(job)!);
    this.#jobs.delete(job);
    this.#options.credit.finished(1);
  }
}

/** Throws INVALID_REQUEST. */
function resultOf(
  job: AnyJob,
  { outcome, reason, retryDelayMs }: ConsumeAcknowledgeOutput,
): Promise<boolean> {
  const because = reason === '' ? undefined : reason;
  switch (outcome) {
    case 'OUTCOME_UNSPECIFIED':
    case 'OUTCOME_ACCEPT':
      return job.accept();
    case 'OUTCOME_RELEASE':
      return job.release();
    case 'OUTCOME_FAIL':
      return job.fail({ delayMs: retryDelayMs, reason: because });
    case 'OUTCOME_REJECT':
      return job.reject({ reason: because });
    default:
      throw new TidemarkError(
        'INVALID_REQUEST',
        `acknowledge.outcome is ${String(outcome)}; use an \`Outcome\``,
      );
  }
}
