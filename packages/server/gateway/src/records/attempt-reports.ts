// Applies the attempts that a consumer with `count_attempts` reports, and responds to each report.
//
// A note belongs to the record at the committed offset, so a report waits until its record is the oldest
// unacknowledged one. The broker may learn late that a transaction has acknowledged the records before it.

import { decodeDelivery, MAX_DELIVERED_RECORDS, type RecordDelivery } from '@tidemark/api';
import { MAX_RETRY_DELAY_MS } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type { AttemptReport, AttemptReportOutput } from '@tidemark/messages';
import { MAX_JOB_ATTEMPTS } from '@tidemark/record';
import { ATTEMPT_REPORT_BYTES } from '../client-memory.ts';
import { invalidRequest } from '../invalid-request.ts';
import type { DeliveryLedger } from './delivery-ledger.ts';
import { partitionIdKey } from './earlier-deliveries.ts';
import type { OpenDeliveries } from './open-deliveries.ts';
import type { ReadingClient } from './reading-client.ts';
import type { RecordOutbox } from './record-outbox.ts';
import type { RetryNotes } from './retry-notes.ts';

/** The number of reports without a response. */
const MAX_REPORTS = MAX_DELIVERED_RECORDS;

export interface Report {
  readonly id: RecordDelivery;
  readonly event: 'begun' | 'failed' | 'postponed' | 'timedOut';
  readonly attempt: number;
  readonly delayMs: number;
  /** The content of `attempt_stored`. */
  readonly echo: AttemptReport;
}

/** Throws INVALID_REQUEST. */
export function parseReport(report: AttemptReportOutput): Report {
  const { event, attempt } = report;
  const id = decodeDelivery('attempt.delivery_id', report.deliveryId);
  if ('ranges' in id)
    throw invalidRequest('attempt.delivery_id is the ID of a message; use the ID of its first record');
  if (attempt < 1 || attempt > MAX_JOB_ATTEMPTS)
    throw invalidRequest(`attempt.attempt is ${attempt}; use 1 to ${MAX_JOB_ATTEMPTS}`);
  if (event === undefined)
    throw invalidRequest('attempt has no event; set begun, failed, postponed or timed_out');
  const delayMs = event === 'begun' ? 0 : report[event]!.delayMs;
  if (delayMs < 0 || delayMs > MAX_RETRY_DELAY_MS)
    throw invalidRequest(`the delay_ms of an attempt is ${delayMs}; use 0 to ${MAX_RETRY_DELAY_MS}`);
  // The ID is copied, because a view would keep the whole request in memory.
  const deliveryId = Uint8Array.from(report.deliveryId);
  const echo = { deliveryId, attempt, [event]: event === 'begun' ? {} : { delayMs } };
  return { id, event, attempt, delayMs, echo };
}

/** Pays for `count` reports without a response. Throws THROTTLING_QUOTA_EXCEEDED. */
export function chargeReports({ memory }: ReadingClient, count: number): void {
  if (count > MAX_REPORTS) {
    const text = `more than ${MAX_REPORTS} attempts have no response yet; wait for \`attempt_stored\` before you report more`;
    throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
  }
  memory.resize('reports', count * ATTEMPT_REPORT_BYTES);
}

export interface AttemptReportsOptions {
  readonly client: ReadingClient;
  readonly outbox: RecordOutbox;
  readonly deliveries: OpenDeliveries;
  readonly notes: RetryNotes;
  /** Takes a partition from the client. */
  readonly onTimedOut: (ledger: DeliveryLedger, delayMs: number) => void;
}

export class AttemptReports {
  readonly #options: AttemptReportsOptions;
  /** The reports that are not applied yet, by partition. The last one supersedes the others. */
  readonly #waiting = new Map<string, Report[]>();
  #count = 0;

  constructor(options: AttemptReportsOptions) {
    this.#options = options;
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED. */
  add(report: Report): void {
    chargeReports(this.#options.client, this.#count + 1);
    this.#count += 1;
    const key = partitionIdKey(report.id);
    const reports = this.#waiting.get(key) ?? [];
    reports.push(report);
    this.#waiting.set(key, reports);
    this.#tryToApply(key, reports);
  }

  /** Call this when deliveries have changed. */
  update(): void {
    for (const [key, reports] of this.#waiting) this.#tryToApply(key, reports);
  }

  #tryToApply(key: string, reports: readonly Report[]): void {
    const { deliveries } = this.#options;
    const { id } = reports.at(-1)!;
    const ledger = deliveries.ledger(id);
    const isDelivered = ledger?.find(id.offset, id.leaderEpoch) !== undefined;
    const oldestOffset = ledger?.oldestUnacknowledgedOffset ?? Infinity;
    if (ledger === undefined ? deliveries.earlier.has(id) : isDelivered && id.offset > oldestOffset) return;
    this.#waiting.delete(key);
    // The attempts of an acknowledged record no longer matter, so its reports count as stored.
    if (isDelivered && id.offset === oldestOffset) this.#apply(ledger, reports);
    else this.#respond(reports, isDelivered || id.offset < (ledger?.committedOffset ?? 0));
  }

  #apply(ledger: DeliveryLedger, reports: readonly Report[]): void {
    const { client, notes, onTimedOut } = this.#options;
    const { id, event, attempt, delayMs } = reports.at(-1)!;
    const used = event === 'postponed' ? attempt - 1 : attempt;
    const wallMs = client.clock.wallMs();
    notes.change(
      ledger,
      (state) =>
        event === 'begun' ? state.begin(id.offset, attempt) : state.end(id.offset, used, wallMs, delayMs),
      (isStored) => this.#respond(reports, isStored),
    );
    if (event === 'timedOut') onTimedOut(ledger, delayMs);
  }

  #respond(reports: readonly Report[], isStored: boolean): void {
    const { client, outbox, deliveries } = this.#options;
    if (isStored) for (const { echo } of reports) outbox.send({ attemptStored: echo });
    else deliveries.respondLost(reports.map(({ id }) => id));
    chargeReports(client, (this.#count -= reports.length));
  }
}
