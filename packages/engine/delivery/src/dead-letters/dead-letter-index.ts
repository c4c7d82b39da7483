// Lists, resends and discards the dead letters of one group in one partition of its dead-letter topic, during
// one leadership. A dead letter is open until it is resent or discarded, which closes it.
//
// Contract: a dead letter is closed only once, because requests are serialized, and each reads all earlier
// decisions before it appends its own. Once the decision to resend is committed, the resend happens even if
// the client and this broker fail.

import { BACKOFF, Mutex, retry } from '@tidemark/async';
import { failure, isFailure, type Clock, type Failure, type OffsetSet } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { FoundRecord, Partition } from '@tidemark/replica';
import {
  CloseRequest,
  staysOpenError,
  type CloseParameters,
  type CloseRequestOptions,
} from './close-request.ts';
import { DeadLetterLog } from './dead-letter-log.ts';
import { MAX_OPEN_DEAD_LETTERS } from './dead-letter-scan.ts';
import { PendingResends, type PendingResendsOptions } from './pending-resends.ts';
import { readStoredDeadLetters } from './stored-dead-letters.ts';

export type DeadLetterIndexOptions = CloseRequestOptions &
  PendingResendsOptions & { readonly clock: Clock; readonly codecs: Codecs };

export interface DeadLetterQuery {
  readonly fromOffset: number;
  /** Maximum number of dead letters to list. Use 0 to get only their count. */
  readonly maxCount: number;
  readonly withContent: boolean;
  /**
   * Positions of original records whose dead letters should be looked up. The results are in `originOffsets`.
   */
  readonly origins?: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
  }[];
  /** When to stop reading the log, on the monotonic clock. */
  readonly deadlineMs: number;
}

export interface DeadLetterPage {
  readonly ok: true;
  /** The number of open dead letters in the whole partition, not only in this page. */
  readonly count: number;
  readonly isUpperBound: boolean;
  /**
   * The end of the range that this result covers. Dead letters written later get this offset or a higher one.
   */
  readonly endOffset: number;
  readonly offsets: readonly number[];
  /** For each of `origins`: the offset of its open dead letter, or -1. */
  readonly originOffsets: readonly number[];
  /** The dead letters at `offsets`, if `withContent` was set. The list is cut off at about 1 MiB. */
  readonly records: readonly FoundRecord[];
  readonly sizeBytes: number;
}

export interface ClosedDeadLetters {
  readonly ok: true;
  readonly closed: readonly number[];
  /** The reason why some requested dead letters were neither resent nor discarded, if any. */
  readonly rejection: Failure | undefined;
  /**
   * The first requested offset that did not fit into this request's size limit. The client must continue
   * there with another request.
   */
  readonly nextOffset: number | undefined;
}

const PAGE_BYTES = 1024 * 1024;
/** The timeout of each step of a request. */
const TIMEOUT_MS = 5_000;
/** How long a background read of the log may hold the mutex before client requests get a turn. */
const RESUME_MS = 200;

export class DeadLetterIndex {
  readonly #options: DeadLetterIndexOptions;
  readonly #log: DeadLetterLog;
  readonly #resends: PendingResends;
  readonly #mutex = new Mutex();

  constructor(partition: Partition, groupId: string, options: DeadLetterIndexOptions) {
    const { clock, codecs } = options;
    this.#options = options;
    this.#log = new DeadLetterLog({ partition, clock, codecs }, groupId, () => this.#resends.update());
    this.#resends = new PendingResends(this.#log, options);
  }

  get topicId(): string {
    return this.#log.source.partition.topicId;
  }

  /** The first offset that retention must keep. See `DeadLetterScan.neededFrom`. */
  get neededFrom(): number {
    return this.#log.scan.neededFrom;
  }

  /** Returns all offsets that retention must keep. See `DeadLetterScan.needed`. */
  needed(): OffsetSet {
    return this.#log.scan.needed();
  }

  /**
   * Reads newly appended records for a limited time. Errors are ignored, because they only make retention
   * keep more.
   */
  async catchUp(): Promise<void> {
    await this.#mutex.run(() => this.#log.catchUp(this.#options.clock.monotonicMs() + RESUME_MS));
  }

  /**
   * Lists or counts the open dead letters. While the log is still being read, a count returns an upper bound,
   * and other queries fail with the retriable OFFSET_NOT_AVAILABLE.
   */
  async list(query: DeadLetterQuery): Promise<DeadLetterPage | Failure> {
    const page = await this.#mutex.run(() => this.#list(query));
    if (isFailure(page) || !query.withContent) return page;
    const read = await readStoredDeadLetters(this.#log.source, page.offsets, PAGE_BYTES);
    return isFailure(read) ? read : { ...page, records: read.letters, sizeBytes: read.sizeBytes };
  }

  /**
   * Resends or discards dead letters, ignoring any that are already closed. A retry with the same `requestId`
   * also reports the dead letters that earlier attempts closed.
   */
  async close(parameters: CloseParameters): Promise<ClosedDeadLetters | Failure> {
    const { requestId } = parameters;
    const log = this.#log;
    const deadlineMs = (): number => this.#options.clock.monotonicMs() + TIMEOUT_MS;
    const request = new CloseRequest(log, this.#resends, this.#options, parameters);
    const undecided =
      (await this.#mutex.run(() => request.select(deadlineMs()))) ??
      (await request.checkOrigins()) ??
      (await request.checkParents()) ??
      (await this.#mutex.run(() => request.decide(deadlineMs())));
    if (undecided !== undefined) return undecided;
    const own = this.#resends.running.filter(({ resolution }) => resolution.requestId === requestId);
    const areDone = (): boolean => own.every(({ isDone }) => isDone);
    const unfinished =
      (await log.until(areDone, deadlineMs(), 'the resent records are not stored yet')) ??
      (await this.#mutex.run(() => log.readAll(deadlineMs())));
    if (unfinished !== undefined) return unfinished;
    const late = own.find(({ rejection }) => rejection !== undefined);
    const rejection =
      request.rejection ?? (late && staysOpenError(late.resolution.offsets[0]!, late.rejection!));
    return { ok: true, closed: log.scan.closedBy(requestId), rejection, nextOffset: request.nextOffset };
  }

  /**
   * Returns the offsets of the dead letters that this request has resent or discarded. Only recent requests
   * are remembered. Errors are retriable.
   */
  async closedBy(requestId: string): Promise<readonly number[] | Failure> {
    const deadlineMs = this.#options.clock.monotonicMs() + TIMEOUT_MS;
    return (await this.#mutex.run(() => this.#log.readAll(deadlineMs))) ?? this.#log.scan.closedBy(requestId);
  }

  /**
   * Reads the log, which continues the resends that former leaders left unfinished. This runs when the
   * leadership begins, because the clients that requested them may never retry.
   */
  async resume(): Promise<void> {
    const { clock } = this.#options;
    await retry(this.#log.sleeper, BACKOFF.background, () =>
      this.#mutex.run(() => this.#log.readAll(clock.monotonicMs() + RESUME_MS)),
    );
  }

  end(): void {
    this.#log.end();
  }

  async #list({
    fromOffset,
    maxCount,
    origins = [],
    deadlineMs,
  }: DeadLetterQuery): Promise<DeadLetterPage | Failure> {
    const { scan, source } = this.#log;
    const { highWatermark, log } = source.partition;
    const isCount = maxCount === 0 && origins.length === 0;
    let unread = await this.#log.catchUp(deadlineMs);
    const needsStore =
      isFailure(unread) && unread.error === 'KAFKA_STORAGE_ERROR' && scan.endOffset < log.localCompleteFrom;
    if (needsStore && isCount) unread = highWatermark - scan.endOffset;
    if (isFailure(unread)) return unread;
    if (unread > 0 && !isCount) return this.#log.loading;
    const { open, endOffset } = scan;
    const image = this.#options.image();
    const offsets = open.list(fromOffset, maxCount);
    const originOffsets = origins.map(
      (origin) => open.find({ ...origin, topicId: image.topicByName(origin.topic)?.id ?? '' }) ?? -1,
    );
    const uncertain = unread + open.unindexedCount;
    if (uncertain > 0 && ((maxCount > 0 && offsets.length === 0) || originOffsets.includes(-1))) {
      return failure(
        'POLICY_VIOLATION',
        `the group has more than ${MAX_OPEN_DEAD_LETTERS} open dead letters in ${log.name}, and only that many can be listed: resend or discard older ones first`,
      );
    }
    return {
      ok: true,
      count: open.count + uncertain,
      isUpperBound: uncertain > 0,
      endOffset: endOffset + unread,
      offsets,
      originOffsets,
      records: [],
      sizeBytes: 0,
    };
  }
}
