// Sends the batches of one destination, one at a time, and decides what each response of the cluster means.
//
// Contract: a row leaves the outbox only if the cluster has stored it, or has refused it for its content.
import type { Admin } from '@tidemark/client/admin';
import { commitNumbered, ensureQueue } from '@tidemark/client/internal';
import { MAX_PRODUCE_ENTRIES, TidemarkError, type ErrorName } from '@tidemark/core';
import type { Batch, BatchLimits, Destination, OutboxRow, OutboxTables, ScanStart } from './outbox-tables.ts';

export interface SenderContext {
  readonly tables: OutboxTables;
  readonly admin: Admin;
  /** The beginning of the transactional IDs that this relay's login may use. */
  readonly idPrefix: string;
  readonly log: (line: string) => void;
  readonly onSent: (rows: number) => void;
}

/** Whether the destination may have more rows, has none, or is served by another relay. */
export type SendOutcome = 'more' | 'done' | 'leased';

/** The header with the UUID of a row, by which a consumer can recognize a repeated one. */
const ROW_HEADER = 'tidemark.outbox.id';
const MAX_BATCH: BatchLimits = { rows: 5_000, bytes: 1024 * 1024 };
/**
 * A batch that a quota delays beyond the timeout is aborted, and so is each retry. It cannot be divided
 * without risking a repeat. So batches begin with this size, and grow only while they are stored quickly.
 */
const FIRST_BATCH_BYTES = 64 * 1024;
const GROW_BELOW_MS = 500;
/** A broker aborts its first attempt after this time, and the second one uses the quota again. */
const SHRINK_ABOVE_MS = 2_000;
/** A queue checks its limit before a batch, so a batch may have only this part of the limit. */
const BACKLOG_PART = 0.1;
/**
 * The default of `transactional.id.expiration.ms`, after which the cluster forgets a writer's last number.
 */
const WRITER_EXPIRATION_MS = 7 * 24 * 3_600_000;
/** A relay with another login gets this long to finish its batch, for example during a deployment. */
const OTHER_LOGIN_MS = 30_000;

const CONTENT_ERRORS: ReadonlySet<ErrorName> = new Set([
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  'INVALID_REQUEST',
]);
/** Finds the position and the cause in an error's message, which begins with the address of the broker. */
const REFUSED_RECORD = /\bwrites\[0\](?:\.records\[|: record )(\d+)\]?: (.*)/s;

export const nameOf = ({ kind, destination }: Destination): string => `${kind} ${destination}`;

/** A retry must have the same content, so a record depends only on its row. */
const toRecord = ({ uuid, key, value, headers, deliverAtMs }: OutboxRow) => ({
  ...(key !== null && { key }),
  ...(value !== null && { value }),
  ...(deliverAtMs !== null && { deliverAtMs }),
  headers: Object.entries({ ...headers, [ROW_HEADER]: uuid }).map(([name, text]) => ({
    key: name,
    // The functions accept only text, but an operator may have corrected the row.
    value: Buffer.from(typeof text === 'string' ? text : JSON.stringify(text)),
  })),
});

/**
 * Counts the entries of a request as a broker does: its write, its sequence, its records and their headers.
 */
const countEntries = (rows: readonly OutboxRow[]): number =>
  rows.reduce((sum, row) => sum + 1 + toRecord(row).headers.length, 2);

export class DestinationSender {
  readonly #context: SenderContext;
  readonly #at: Destination;
  #scanStart: ScanStart | undefined;
  /** This is lowered after a refusal, so that many bad rows in a row do not each cost a full batch. */
  #maxRows = MAX_BATCH.rows;
  #maxBytes = FIRST_BATCH_BYTES;

  constructor(context: SenderContext, at: Destination) {
    this.#context = context;
    this.#at = at;
  }

  /** Makes the next batch start at the oldest row, also if an operator has changed the table. */
  rescan(): void {
    this.#scanStart = undefined;
  }

  /** Sends one batch. If this rejects, the rows stay in the outbox, and a later call continues. */
  async sendBatch(): Promise<SendOutcome> {
    const { tables, admin, onSent, log } = this.#context;
    const limits = await this.#prepare();
    const start = this.#scanStart;
    const { batch, mayHaveMore, scanStart } = await tables.take(this.#at, limits, start);
    // A call of `rescan` in the meantime applies to the next batch.
    if (this.#scanStart === start) this.#scanStart = scanStart;
    if (batch === undefined) return 'done';
    if (batch === 'leased') return 'leased';
    const rows = await tables.read(batch);
    if (rows.length === 0) {
      await tables.release(batch);
      return 'more';
    }
    const { destination: topic, transactionalId, number, ageMs } = batch;
    const request = {
      writes: [{ topic, records: rows.map(toRecord) }],
      sequence: { transactionalId, number },
    };
    const startMs = performance.now();
    let isDuplicate: boolean;
    try {
      isDuplicate = (await commitNumbered(admin, request)).duplicate;
    } catch (error) {
      if (!(error instanceof TidemarkError) || !(await this.#resolve(batch, rows, error))) throw error;
      return 'more';
    }
    const tookMs = performance.now() - startMs;
    if (tookMs > SHRINK_ABOVE_MS) this.#maxBytes = Math.max(FIRST_BATCH_BYTES, this.#maxBytes / 2);
    else if (tookMs < GROW_BELOW_MS && mayHaveMore)
      this.#maxBytes = Math.min(MAX_BATCH.bytes, 2 * this.#maxBytes);
    const repeatCause =
      !isDuplicate && ageMs > WRITER_EXPIRATION_MS
        ? `a batch of ${rows.length} was unconfirmed for over 7 days, so the cluster no longer knew whether it had stored it`
        : undefined;
    const ids = rows.map(({ id }) => id);
    if (await tables.confirm(batch, ids, repeatCause)) {
      onSent(rows.length);
      if (repeatCause !== undefined) log(`warning: ${nameOf(batch)} may get rows twice: ${repeatCause}`);
    } else return 'more';
    this.#maxRows = Math.min(MAX_BATCH.rows, 2 * this.#maxRows);
    return mayHaveMore ? 'more' : 'done';
  }

  /**
   * Returns the limits of the next batch. A missing queue is created first, as the libraries do, because the
   * write could create a plain topic in its place.
   */
  async #prepare(): Promise<BatchLimits> {
    const { admin } = this.#context;
    const { kind, destination } = this.#at;
    const queue = kind === 'queue' ? await admin.queues.find(destination, { allowStale: true }) : undefined;
    if (kind === 'queue' && queue === undefined) await ensureQueue(admin, destination);
    const { jobs = Infinity, bytes = Infinity } = queue?.options.maxBacklog ?? {};
    return {
      rows: Math.min(this.#maxRows, Math.ceil(BACKLOG_PART * jobs)),
      bytes: Math.min(this.#maxBytes, Math.ceil(BACKLOG_PART * bytes)),
    };
  }

  /** Ends a batch that a retry cannot store. Returns false if the batch must be retried instead. */
  async #resolve(
    batch: Batch,
    rows: readonly OutboxRow[],
    { error, detail }: TidemarkError,
  ): Promise<boolean> {
    const { tables, idPrefix, log } = this.#context;
    const startOver = async (cause: string): Promise<true> => {
      // If the batch is no longer current, this relay was just late.
      if (await tables.changeWriter(batch, cause))
        log(`warning: ${nameOf(batch)} may get rows twice: ${cause}`);
      return true;
    };
    if (error === 'OUT_OF_ORDER_SEQUENCE_NUMBER')
      return startOver(
        `the cluster already has batch ${batch.number} or a later one; the database has gone back in time, or a copy of it has a relay too`,
      );
    if (error === 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
      return !batch.transactionalId.startsWith(idPrefix) && batch.ageMs > OTHER_LOGIN_MS
        ? startOver(`a relay with another login has left a batch of ${rows.length} unconfirmed`)
        : false;
    const refused = CONTENT_ERRORS.has(error) ? REFUSED_RECORD.exec(detail) : null;
    // A request with too many entries gets no error code of its own.
    const isTooLarge =
      error === 'MESSAGE_TOO_LARGE' ||
      (error === 'INVALID_REQUEST' && countEntries(rows) > MAX_PRODUCE_ENTRIES);
    if (refused === null && !isTooLarge) return false;
    if (refused === null && rows.length > 1) {
      // The request as a whole is too large.
      this.#maxRows = Math.ceil(rows.length / 2);
      await tables.release(batch);
      return true;
    }
    const position = Number(refused?.[1] ?? 0);
    const { id } = rows[position]!;
    const cause = `${error}: ${refused?.[2] ?? detail}`;
    this.#maxRows = Math.max(1, position);
    if (await tables.release(batch, { id, error: cause }))
      log(`warning: row ${id} for ${nameOf(batch)} is set aside: ${cause}`);
    return true;
  }
}
