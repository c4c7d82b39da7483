// Copies the events of unfinished parents to the end of their log, so that retention can delete the events of
// the other jobs around them.
//
// Contract: the `parent` event is copied first, so a reader that begins with the copy finds all outcomes
// after it. A repeated event has no effect. The old events stay needed until all copies are committed, and a
// new leader that still finds them copies them again.

import { decodeUtf8, isFailure } from '@tidemark/core';
import { jobEventTypeOf, type FlowParent, type FlowParents } from '@tidemark/queue';
import { childrenHeader, flowTokenOf, type RecordCursor } from '@tidemark/record';
import { appendEvents } from '../job-events/append-events.ts';
import type { EncodedEvent } from '../job-events/event-log-messages.ts';
import type { EventLogSource, EventReader } from '../job-events/event-reader.ts';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, READ_BYTES, scanRecords } from '../scan/scan-records.ts';
import { checkedBatchCursor } from '../scan/scanned-records.ts';

interface Copy extends EncodedEvent {
  readonly token: string;
}

const CATCH_UP_MS = 15_000;
const MAX_PARENTS = 1_000;

export const parentRole = (record: RecordCursor): string | undefined =>
  record.headerCount === 0 ? undefined : flowTokenOf(record.headers());

export class ParentRenewal {
  readonly #source: EventLogSource;
  readonly #reader: EventReader<string>;
  readonly #parents: FlowParents;
  #isRunning = false;

  /**
   * The owner must apply the events of `reader` to `parents`, so that `parents` is current whenever `reader`
   * has caught up.
   */
  constructor(source: EventLogSource, reader: EventReader<string>, parents: FlowParents) {
    this.#source = source;
    this.#reader = reader;
    this.#parents = parents;
  }

  /**
   * Copies the events of unfinished parents from expired segments to the end of the log, unless they make up
   * more than half of those segments. After an error, the next call continues.
   */
  async run(): Promise<void> {
    const { partition, clock } = this.#source;
    if (this.#isRunning || !this.#reader.isCurrent || this.#parents.sizeBytes === 0) return;
    this.#isRunning = true;
    try {
      const expired = await partition.localLog.expiredSegments(clock.wallMs(), partition.highWatermark);
      let old = this.#parents.before(expired.endOffset);
      if (2 * old.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > expired.sizeBytes) return;
      while (old.length > 0) {
        const nextOffset = await this.#renew(old.slice(0, MAX_PARENTS));
        if (nextOffset === undefined) return;
        old = old.filter(
          ({ eventOffsets }) => eventOffsets[0]! >= nextOffset && eventOffsets[0]! < expired.endOffset,
        );
      }
    } finally {
      this.#isRunning = false;
    }
  }

  /**
   * Copies the events of as many of these parents as one read covers. Returns the offset below which parents
   * were handled, or undefined after an error.
   */
  async #renew(parents: readonly FlowParent[]): Promise<number | undefined> {
    const { log } = this.#source.partition;
    const read = await this.#read(parents.map(({ eventOffsets }) => eventOffsets[0]!));
    const appended = read && (await this.#appendUnlessEnded(read.copies));
    if (appended === undefined || !(await this.#reader.catchUp(CATCH_UP_MS))) return undefined;
    const { firstOffset, tokens } = appended;
    const copied = new Map(tokens.map((token, at) => [token, [firstOffset + at]]));
    let left = tokens
      .flatMap((token) => this.#parents.get(token)?.eventOffsets.slice(1) ?? [])
      .filter((offset) => offset < firstOffset)
      .sort((one, other) => one - other);
    while (left.length > 0) {
      const outcomes = await this.#read(left);
      const { nextOffset } = log;
      if (outcomes === undefined || (await appendEvents(this.#source, outcomes.copies)) !== undefined)
        return undefined;
      for (const [at, { token }] of outcomes.copies.entries()) copied.get(token)!.push(nextOffset + at);
      left = left.filter((offset) => offset >= outcomes.nextOffset);
    }
    for (const [token, offsets] of copied) this.#parents.renewed(token, offsets);
    return read!.nextOffset;
  }

  /**
   * Appends the copies of `parent` events, except for parents that have ended meanwhile. A copy after a
   * parent's final event would make it look unfinished forever.
   */
  async #appendUnlessEnded(copies: readonly Copy[]) {
    const { partition, codecs } = this.#source;
    const cursor = checkedBatchCursor(codecs);
    const ending = new Set<string | undefined>();
    const listener = (bytes: Uint8Array): void => {
      cursor.load(bytes);
      while (cursor.next()) {
        const type = cursor.headerCount === 0 ? undefined : jobEventTypeOf(cursor.value()!);
        if (type === 'completed' || type === 'cancelled') ending.add(parentRole(cursor));
      }
    };
    partition.appendListeners.add(listener);
    const isRead = await this.#reader.catchUp(CATCH_UP_MS);
    partition.appendListeners.delete(listener);
    const open = copies.filter(({ token }) => this.#parents.get(token) !== undefined && !ending.has(token));
    const firstOffset = partition.log.nextOffset;
    const isAppended = isRead && (await appendEvents(this.#source, open)) === undefined;
    return isAppended ? { firstOffset, tokens: open.map(({ token }) => token) } : undefined;
  }

  /** Reads events at these ascending offsets, up to `READ_BYTES`. Returns undefined after an error. */
  async #read(offsets: readonly number[]) {
    const wanted = new Set(offsets);
    const copies: Copy[] = [];
    const range = rangeOfOffsets(COMMITTED_RECORDS, offsets);
    const scanned = await scanRecords(this.#source, range, { maxBytes: READ_BYTES }, (records) => {
      for (const record of records.jobs()) {
        if (!wanted.has(record.offset)) continue;
        const [id, token] = [decodeUtf8(record.key()!), parentRole(record)!];
        copies.push({ id, token, value: new Uint8Array(record.value()!), headers: [childrenHeader(token)] });
      }
      return 'continue';
    });
    return isFailure(scanned) || scanned.nextOffset <= offsets[0]!
      ? undefined
      : { copies, nextOffset: scanned.nextOffset };
  }
}
