// Lists, resends and discards the open dead letters of one group in one partition of its dead-letter topic, during one leadership.
//
// Contract: a dead letter is closed once. Requests take turns, and each reads all earlier closures before it appends its own. A resend is decided by its
// closure. Its copies are then written until they are stored, also by a later leader.

import { Mutex, retry, Sleeper } from '@tidemark/async';
import type { Owner } from '@tidemark/codec';
import type { MetadataImage } from '@tidemark/controller';
import {
  encodeUtf8,
  failure,
  isFailure,
  type Clock,
  type ErrorName,
  type Failure,
  type Offset,
  type PartitionIndex,
} from '@tidemark/core';
import { deadLetterSourceKey } from '@tidemark/queue';
import {
  JOB_OWNER_HEADER,
  JOB_TOPIC_HEADER,
  jobHeaders,
  readBatchHeader,
  type Codecs,
  type DeadLetterHeaders,
} from '@tidemark/record';
import { type InternalProducer, type Partition, waitForCommit, type FoundRecord } from '@tidemark/replica';
import { checkLeaderCaughtUp, type ScanSource } from '../scan/scan-records.ts';
import type { JobIds } from '../job-ids/job-ids.ts';
import {
  deadLetterClosureBatch,
  type DeadLetterClosure,
  type DeadLetterClosureRecord,
  type ResendProducer,
} from './dead-letter-closures.ts';
import { DeadLetterScan, MAX_OPEN_DEAD_LETTERS, type PendingResend } from './dead-letter-scan.ts';
import type { ResendProducers } from './resend-producers.ts';
import {
  readDeadLetterOrigin,
  readStoredDeadLetters,
  buildResendBatch,
  type StoredDeadLetter,
} from './stored-dead-letters.ts';

export interface DeadLetterIndexOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly image: () => MetadataImage;
  readonly producer: Pick<InternalProducer, 'charge' | 'check' | 'validate' | 'write'>;
  readonly producers: ResendProducers;
  readonly jobIds: Pick<JobIds, 'unfinished'>;
  /** Called when an error is retried, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export interface DeadLetterQuery {
  /** The topic from which the dead letters come. Undefined: any. */
  readonly topic: string | undefined;
  readonly fromOffset: number;
  /** 0 to only count them. */
  readonly maxCount: number;
  readonly withContent: boolean;
  /** When to stop reading the log, on the monotonic clock. */
  readonly deadlineMs: number;
}

export interface DeadLetterPage {
  readonly ok: true;
  /** Of the whole partition. */
  readonly count: number;
  readonly isUpperBound: boolean;
  /** Later dead letters will have this offset or a higher one. */
  readonly endOffset: number;
  readonly offsets: readonly number[];
  /** The first of `offsets`, up to about 1 MiB. */
  readonly records: readonly FoundRecord[];
  readonly sizeBytes: number;
}

export interface DeadLetterCloseRequest {
  /** The topic that gets the copies. */
  readonly topic: string;
  /** Includes the dead letters that come from other topics. */
  readonly isQueue: boolean;
  /** Of dead letters, in ascending order. */
  readonly offsets: readonly number[];
  readonly requestId: string;
  /** The client for which the records are written. Undefined to discard them. */
  readonly resender: Owner | undefined;
}

export interface ClosedDeadLetters {
  readonly ok: true;
  readonly closed: readonly number[];
  /** Why some dead letters cannot be resent. They stay open. */
  readonly rejection: Failure | undefined;
  /** The first of the requested offsets that another request has to name. */
  readonly nextOffset: number | undefined;
}

interface OpenLetter extends StoredDeadLetter {
  readonly origin: DeadLetterHeaders;
}

const PAGE_BYTES = 1024 * 1024;
const CLOSE_BYTES = 256 * 1024;
const TIMEOUT_MS = 5_000;
const POLL_MS = 2;
/** How long `resume` reads the log before requests have their turn. */
const RESUME_MS = 200;
const RETRY = { firstMs: 10, maxMs: 1_000 };
/** The log has the batch already, or its topic was deleted with all its jobs. */
const WRITTEN: ReadonlySet<ErrorName> = new Set([
  'DUPLICATE_SEQUENCE_NUMBER',
  'INVALID_PRODUCER_EPOCH',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_TOPIC_ID',
]);

export class DeadLetterIndex {
  readonly #partition: Partition;
  readonly #source: ScanSource;
  readonly #groupId: string;
  readonly #options: DeadLetterIndexOptions;
  readonly #scan: DeadLetterScan;
  readonly #sleeper: Sleeper;
  /** The pending resends that this leader has begun, by the offsets of their closures. True when the copies are stored. */
  readonly #resends = new Map<number, boolean>();
  /** Producers that this broker has acquired, by their IDs. */
  readonly #acquired = new Map<number, ResendProducer>();
  readonly #mutex = new Mutex();

  constructor(partition: Partition, groupId: string, options: DeadLetterIndexOptions) {
    this.#partition = partition;
    this.#groupId = groupId;
    this.#options = options;
    this.#source = { partition, clock: options.clock, codecs: options.codecs };
    this.#scan = new DeadLetterScan(this.#source, groupId);
    this.#sleeper = new Sleeper(options.clock);
  }

  get topicId(): string {
    return this.#partition.topicId;
  }

  /** Only a count can be an upper bound. A list fails with the retriable OFFSET_NOT_AVAILABLE until the log is read. */
  async list(query: DeadLetterQuery): Promise<DeadLetterPage | Failure> {
    const { topic, fromOffset, maxCount, withContent, deadlineMs } = query;
    const page = await this.#mutex.run(async (): Promise<DeadLetterPage | Failure> => {
      const { highWatermark, log } = this.#partition;
      let unread = await this.#catchUp(highWatermark, deadlineMs);
      const needsStore =
        isFailure(unread) &&
        unread.error === 'KAFKA_STORAGE_ERROR' &&
        this.#scan.endOffset < log.localLogStartOffset;
      if (needsStore && maxCount === 0) unread = highWatermark - this.#scan.endOffset;
      if (isFailure(unread)) return unread;
      if (unread > 0 && maxCount > 0) return this.#loading;
      const { open, endOffset } = this.#scan;
      const offsets = open.list(topic, fromOffset, maxCount);
      const uncertain = unread + open.unindexedCount;
      if (maxCount > 0 && offsets.length === 0 && uncertain > 0) return this.#tooMany;
      const [count, isUpperBound] = [open.count(topic) + uncertain, uncertain > 0];
      return {
        ok: true,
        count,
        isUpperBound,
        endOffset: endOffset + unread,
        offsets,
        records: [],
        sizeBytes: 0,
      };
    });
    if (isFailure(page) || !withContent) return page;
    const read = await readStoredDeadLetters(this.#source, page.offsets, PAGE_BYTES);
    return isFailure(read) ? read : { ...page, records: read.letters, sizeBytes: read.sizeBytes };
  }

  /** Ignores dead letters that are not open. After a retriable error, the same request also returns what it has closed before. */
  async close(request: DeadLetterCloseRequest): Promise<ClosedDeadLetters | Failure> {
    const deadlineMs = (): number => this.#options.clock.monotonicMs() + TIMEOUT_MS;
    const result = await this.#mutex.run(() => this.#close(request, deadlineMs()));
    if (isFailure(result)) return result;
    const isStored = (): boolean =>
      [...this.#scan.pending].every(
        ([offset, { closure }]) => closure.requestId !== request.requestId || this.#resends.get(offset),
      );
    return (
      (await this.#until(isStored, deadlineMs(), `${request.topic} has not stored the resent jobs`)) ?? result
    );
  }

  /** Continues the resends of former leaders. Their clients may be gone, so this cannot wait for a request. */
  async resume(): Promise<void> {
    const { clock } = this.#options;
    await retry(this.#sleeper, RETRY, () =>
      this.#mutex.run(() => this.#readAll(clock.monotonicMs() + RESUME_MS)),
    );
  }

  end(): void {
    this.#sleeper.close();
  }

  async #close(request: DeadLetterCloseRequest, deadlineMs: number): Promise<ClosedDeadLetters | Failure> {
    const { topic, isQueue, offsets, requestId, resender } = request;
    const behind = await this.#readAll(deadlineMs);
    if (behind !== undefined) return behind;
    const read = await readStoredDeadLetters(this.#source, offsets, CLOSE_BYTES);
    if (isFailure(read)) return read;
    const open = read.letters.flatMap((letter): OpenLetter[] => {
      const origin = readDeadLetterOrigin(letter.headers, this.#groupId);
      return origin !== undefined &&
        (isQueue || origin.topic === topic) &&
        this.#scan.open.isOpen(origin, letter.offset)
        ? [{ ...letter, origin }]
        : [];
    });
    const takenIds = resender === undefined ? undefined : await this.#takenIds(topic, open, deadlineMs);
    if (isFailure(takenIds)) return takenIds;
    const bySource = new Map<string, OpenLetter[]>();
    let rejection: Failure | undefined;
    for (const letter of open) {
      const { origin } = letter;
      if (origin.isMissing && resender !== undefined) {
        rejection = rejected(
          letter,
          failure('INVALID_RECORD', 'its record was deleted before it was copied'),
        );
        continue;
      }
      const id = jobHeaders(letter.headers)?.id;
      if (id !== undefined && takenIds?.has(id) === true) {
        const message = `an unfinished job has its ID ${JSON.stringify(id)}: discard it, or wait until that job is finished`;
        rejection = rejected(letter, failure('POLICY_VIOLATION', message));
        continue;
      }
      if (id !== undefined) takenIds?.add(id);
      const letters = bySource.get(deadLetterSourceKey(origin)) ?? [];
      letters.push(letter);
      bySource.set(deadLetterSourceKey(origin), letters);
    }
    for (const batches = [...bySource.values()]; batches.length > 0;) {
      const letters = batches.shift()!;
      const outcome = await this.#closeBatch(letters, request);
      if (isFailure(outcome)) return outcome;
      if (outcome === undefined) continue;
      // Halves the batch until it fits, or the dead letters that cause the error are found.
      if (letters.length === 1) rejection = rejected(letters[0]!, outcome.invalid);
      else batches.unshift(letters.slice(0, letters.length >> 1), letters.slice(letters.length >> 1));
    }
    const error = await this.#readAll(deadlineMs);
    return (
      error ?? { ok: true, closed: this.#scan.closedBy(requestId), rejection, nextOffset: read.nextOffset }
    );
  }

  /** The IDs of these dead jobs that unfinished jobs have by now. Of two jobs with one ID, only one could be found or cancelled. */
  async #takenIds(
    topic: string,
    letters: readonly StoredDeadLetter[],
    deadlineMs: number,
  ): Promise<Set<string> | Failure | undefined> {
    const queue = topic === this.#groupId ? this.#options.image().topicByName(topic) : undefined;
    const ids = letters.flatMap(({ headers }) => jobHeaders(headers)?.id ?? []);
    if (queue === undefined || ids.length === 0) return undefined;
    const isStored = (): boolean => [...this.#resends.values()].every(Boolean);
    const taken =
      (await this.#until(isStored, deadlineMs, `${topic} has not stored the resent jobs`)) ??
      (await this.#options.jobIds.unfinished(queue.id, ids));
    return isFailure(taken) ? taken : new Set(taken);
  }

  /** Validation, ACLs and the quota apply here, because a resend cannot be rejected after its closure. */
  async #closeBatch(
    letters: readonly OpenLetter[],
    { topic, requestId, resender }: DeadLetterCloseRequest,
  ): Promise<{ readonly invalid: Failure } | Failure | undefined> {
    const { clock, codecs, image, producer: writer, producers } = this.#options;
    const source = letters[0]!.origin;
    let target: DeadLetterClosure['target'];
    if (resender !== undefined) {
      const queue = image().topicByName(topic);
      if (queue === undefined)
        return failure('UNKNOWN_TOPIC_OR_PARTITION', `the topic ${topic} does not exist`);
      target = {
        topicId: queue.id,
        partition: (source.partition % queue.partitions.length) as PartitionIndex,
      };
      const blocked = writer.check({ topicId: queue.id, owner: resender, source: this.#partition.topic });
      if (blocked !== undefined) return blocked.type === 'throttled' ? THROTTLED : blocked.error;
      const from = movedFrom({ groupId: this.#groupId, source, target });
      const batch = buildResendBatch(letters, clock.wallMs(), { codecs }, from);
      const addedBytes = letters.length === 1 ? addedHeaderBytes(letters[0]!, from) : 0;
      const invalid = writer.validate(queue.name, batch, addedBytes);
      if (invalid !== undefined) return { invalid };
      writer.charge(resender, batch.length);
    }
    const producer = await producers.acquire();
    if (isFailure(producer)) return producer;
    const closure: DeadLetterClosure = {
      groupId: this.#groupId,
      requestId,
      source,
      offsets: letters.map(({ offset }) => offset),
      recordOffsets: letters.map(({ origin }) => origin.offset),
      endOffset: this.#scan.endOffset,
      target,
    };
    const error = await this.#append({ type: 'closure', closure }, producer);
    if (target === undefined) producers.release(producer);
    else if (error === undefined) this.#acquired.set(producer.producerId, producer);
    return error;
  }

  async #append(record: DeadLetterClosureRecord, producer: ResendProducer): Promise<Failure | undefined> {
    const [partition, { clock }] = [this.#partition, this.#options];
    const error = this.#ended ?? partition.checkLeader(undefined) ?? partition.checkAppend('all');
    if (error !== undefined) return error;
    const bytes = deadLetterClosureBatch(record, producer, clock.wallMs());
    const appended = partition.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }], {
      mayExceedSegment: true,
    });
    return appended.ok ? waitForCommit(partition, appended, { clock, timeoutMs: TIMEOUT_MS }) : appended;
  }

  /** Includes closures that are not committed yet, such as those of requests that have timed out. */
  async #readAll(deadlineMs: number): Promise<Failure | undefined> {
    const partition = this.#partition;
    const endOffset = partition.log.nextOffset;
    // After a failed write, the log ends earlier.
    const isCommitted = (): boolean =>
      partition.highWatermark >= Math.min(endOffset, partition.log.nextOffset);
    const error = await this.#until(isCommitted, deadlineMs, `${partition.log.name} has uncommitted records`);
    const unread = error ?? (await this.#catchUp(partition.highWatermark, deadlineMs));
    if (isFailure(unread)) return unread;
    return unread > 0 ? this.#loading : undefined;
  }

  /** Returns the number of offsets that are left at the deadline. */
  async #catchUp(endOffset: Offset, deadlineMs: number): Promise<number | Failure> {
    const scan = this.#scan;
    const error =
      this.#ended ?? checkLeaderCaughtUp(this.#partition) ?? (await scan.readTo(endOffset, deadlineMs));
    if (error !== undefined) return error;
    if (scan.endOffset < endOffset) return endOffset - scan.endOffset;
    for (const offset of this.#resends.keys()) if (!scan.pending.has(offset)) this.#resends.delete(offset);
    for (const [offset, resend] of scan.pending) {
      if (!this.#resends.has(offset)) this.#resend(offset, resend).catch(this.#options.onFatal);
    }
    return 0;
  }

  async #resend(offset: number, resend: PendingResend): Promise<void> {
    const { producers, onError } = this.#options;
    const { producer } = resend;
    const doing = `resending dead letters of ${this.#partition.log.name}, which is retried`;
    const policy = { ...RETRY, onPersistentError: (error: Failure) => onError(error, doing) };
    this.#resends.set(offset, false);
    if ((await retry(this.#sleeper, policy, () => this.#writeCopies(resend))) !== undefined) return;
    this.#resends.set(offset, true);
    if (this.#acquired.get(producer.producerId)?.producerEpoch === producer.producerEpoch) {
      this.#acquired.delete(producer.producerId);
      producers.release(producer);
    }
    await retry(this.#sleeper, policy, () => this.#append({ type: 'completion', offset }, producer));
  }

  async #writeCopies({ closure, producer }: PendingResend): Promise<Failure | undefined> {
    const { clock, codecs, producer: writer } = this.#options;
    const read = await readStoredDeadLetters(this.#source, closure.offsets, Infinity);
    if (isFailure(read)) return read;
    // Retention has deleted them.
    if (read.letters.length === 0) return undefined;
    const batch = (): Promise<Uint8Array> =>
      Promise.resolve(
        buildResendBatch(read.letters, clock.wallMs(), { ...producer, codecs }, movedFrom(closure)),
      );
    const outcome = await writer.write({ ...closure.target!, owner: undefined, isAccepted: true, batch });
    if (outcome.type === 'throttled') return THROTTLED;
    const isWritten =
      outcome.type === 'written' || (outcome.type === 'rejected' && WRITTEN.has(outcome.error.error));
    return isWritten ? undefined : outcome.error;
  }

  async #until(isTrue: () => boolean, deadlineMs: number, problem: string): Promise<Failure | undefined> {
    while (!isTrue()) {
      if (this.#ended !== undefined) return this.#ended;
      if (this.#options.clock.monotonicMs() >= deadlineMs)
        return failure('REQUEST_TIMED_OUT', `${problem} yet`);
      await this.#sleeper.sleep(POLL_MS);
    }
    return undefined;
  }

  get #ended(): Failure | undefined {
    if (!this.#sleeper.isClosed) return undefined;
    return failure(
      'NOT_LEADER_OR_FOLLOWER',
      `this broker does not lead ${this.#partition.log.name} any more`,
    );
  }

  get #loading(): Failure {
    return failure(
      'OFFSET_NOT_AVAILABLE',
      `the leader is still reading ${this.#partition.log.name}: try again`,
    );
  }

  get #tooMany(): Failure {
    return failure(
      'POLICY_VIOLATION',
      `the group has more than ${MAX_OPEN_DEAD_LETTERS} open dead letters in ${this.#partition.log.name}, and only that many can be listed: resend or discard older ones first`,
    );
  }
}

const THROTTLED = failure('THROTTLING_QUOTA_EXCEEDED', 'producer_byte_rate is used up: try again later');

/** The topic of the originals, if the copies go to another one. It depends only on the closure, so every leader writes the same copies. */
const movedFrom = ({
  groupId,
  source,
  target,
}: Pick<DeadLetterClosure, 'groupId' | 'source' | 'target'>): string | undefined =>
  source.topic === groupId || source.topicId === target?.topicId ? undefined : source.topic;

/** Headers that brokers add do not count against `max.message.bytes`. The lengths of each take up to 5 bytes. */
function addedHeaderBytes({ headers }: StoredDeadLetter, from: string | undefined): number {
  const sizeOf = (key: string, value: string | undefined): number =>
    value === undefined ? 0 : 5 + encodeUtf8(key + value).length;
  return sizeOf(JOB_OWNER_HEADER, jobHeaders(headers)?.owner) + sizeOf(JOB_TOPIC_HEADER, from);
}

const rejected = ({ offset }: StoredDeadLetter, { error, message }: Failure): Failure =>
  failure(error, `the dead letter at offset ${offset} cannot be resent: ${message}`);
