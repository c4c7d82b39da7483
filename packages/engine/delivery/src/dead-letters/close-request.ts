// The steps of one request to close dead letters, which means to resend or discard them. Validation, ACLs and
// the quota apply here, before the decision is appended to the dead-letter topic.
//
// Contract: `select` and `decide` need exclusive access to the log, and first read it to its end. The `check`
// methods run between the two without that lock, because they wait for other brokers. A rejected dead letter
// stays open, and does not keep the rest of the request from succeeding.

import type { Owner } from '@tidemark/codec';
import type { MetadataImage } from '@tidemark/controller';
import {
  failure,
  groupBy,
  invariant,
  isFailure,
  isTopicId,
  type Failure,
  type TopicId,
} from '@tidemark/core';
import { deadLetterSourceKey, type DeadLetterSource } from '@tidemark/queue';
import { flowTokenOf, jobHeaders } from '@tidemark/record';
import type { InternalProducer } from '@tidemark/replica';
import type { Cancellation, Cancellations } from '../cancellations/cancellations.ts';
import type { FlowCalls } from '../flows/flow-calls.ts';
import { identifyJob } from '../job-events/job-identity.ts';
import type { JobIds } from '../job-ids/job-ids.ts';
import { sizeOfRecord } from '../scan/scanned-records.ts';
import type { DeadLetterResolution } from './dead-letter-resolutions.ts';
import {
  addedHeaderBytes,
  buildCopyBatch,
  copyPartition,
  movedFrom,
  targetQueueTopicId,
} from './dead-letter-copies.ts';
import type { DeadLetterLog } from './dead-letter-log.ts';
import type { OriginCalls } from './origin-calls.ts';
import { THROTTLED, type PendingResends } from './pending-resends.ts';
import type { ResendProducers } from './resend-producers.ts';
import { readDeadLetterOrigin, readStoredDeadLetters, type OpenDeadLetter } from './stored-dead-letters.ts';

/**
 * What to do with the dead letters. `owner` is the client whose `producer_byte_rate` quota is charged for a
 * resend.
 */
export type DeadLetterAction =
  | { readonly mode: 'discard' }
  /**
   * Appends copies to `topic`. If that is the topic named after the group, it receives dead letters of any
   * origin. Any other topic receives only the dead letters that came from it.
   */
  | { readonly mode: 'copy'; readonly owner: Owner; readonly topic: string }
  | {
      readonly mode: 'redeliver';
      readonly owner: Owner;
      readonly authorize: (topic: string) => Failure | undefined;
    };

type CopyAction = Extract<DeadLetterAction, { mode: 'copy' }>;

export interface CloseParameters {
  readonly action: DeadLetterAction;
  /** The offsets of the dead letters in the dead-letter topic, in ascending order. */
  readonly offsets: readonly number[];
  /** If this is set, the request applies only to dead letters that were appended in this leader epoch. */
  readonly leaderEpoch?: number | undefined;
  readonly requestId: string;
}

export interface CloseRequestOptions {
  readonly image: () => MetadataImage;
  readonly producer: Pick<InternalProducer, 'charge' | 'check' | 'isThrottled' | 'validate'>;
  readonly producers: ResendProducers;
  readonly origins: OriginCalls;
  readonly jobIds: Pick<JobIds, 'holders'>;
  readonly flows: Pick<FlowCalls, 'blockedResends'>;
  readonly cancellations: Pick<Cancellations, 'run'>;
}

/**
 * Maximum total size of the dead letters that one request reads. The client needs another request for the
 * rest.
 */
const CLOSE_BYTES = 256 * 1024;
const MISSING = failure('INVALID_RECORD', 'its record was deleted before it was copied');
const OPEN_CHILDREN = failure(
  'POLICY_VIOLATION',
  'it is a parent that would run without the results of its children: resend or discard the dead ones, and resend it when all have ended',
);

export class CloseRequest {
  /** The latest reason why a requested dead letter was neither resent nor discarded. */
  rejection: Failure | undefined;
  /**
   * The first requested offset that did not fit into this request's size limit. The client must continue
   * there with another request.
   */
  nextOffset: number | undefined;
  readonly #log: DeadLetterLog;
  readonly #resends: PendingResends;
  readonly #options: CloseRequestOptions;
  readonly #parameters: CloseParameters;
  /** The requested dead letters that have passed all checks so far. */
  #letters: readonly OpenDeadLetter[] = [];

  constructor(
    log: DeadLetterLog,
    resends: PendingResends,
    options: CloseRequestOptions,
    parameters: CloseParameters,
  ) {
    this.#log = log;
    this.#resends = resends;
    this.#options = options;
    this.#parameters = parameters;
  }

  /** Reads the requested dead letters, and keeps the open ones (neither resent nor discarded yet). */
  async select(deadlineMs: number): Promise<Failure | undefined> {
    const { source, groupId } = this.#log;
    const { action, offsets, leaderEpoch } = this.#parameters;
    const read =
      (await this.#log.readAll(deadlineMs)) ?? (await readStoredDeadLetters(source, offsets, CLOSE_BYTES));
    if (isFailure(read)) return read;
    this.nextOffset = read.nextOffset;
    const onlyTopic = action.mode === 'copy' && action.topic !== groupId ? action.topic : undefined;
    this.#letters = read.letters.flatMap((letter) => {
      if (leaderEpoch !== undefined && letter.leaderEpoch !== leaderEpoch) return [];
      const origin = readDeadLetterOrigin(letter.headers, groupId);
      return origin !== undefined && origin.topic === (onlyTopic ?? origin.topic)
        ? [{ ...letter, origin }]
        : [];
    });
    const busy = this.#removeClosedLetters();
    if (busy !== undefined || action.mode !== 'redeliver') return busy;
    for (const topic of new Set(this.#letters.map(({ origin }) => origin.topic))) {
      const denied = action.authorize(topic);
      if (denied !== undefined) return denied;
    }
    return undefined;
  }

  /**
   * Asks the leaders of the original records to confirm that they will not write these dead letters again. A
   * duplicate that arrived after the resend or discard would show up as open again.
   */
  async checkOrigins(): Promise<Failure | undefined> {
    const { origins } = this.#options;
    const { groupId } = this.#log;
    const check = async (letters: readonly OpenDeadLetter[]): Promise<Failure | undefined> => {
      const [source, offsets] = [letters[0]!.origin, letters.map(({ origin }) => origin.offset)];
      const results = await Promise.all([
        origins.confirmArchived(groupId, source, offsets),
        ...(this.#parameters.action.mode === 'redeliver'
          ? [origins.undeliverable(groupId, source, offsets)]
          : []),
      ]);
      for (const rejected of results) {
        if (isFailure(rejected)) return rejected;
        const own = new Set(letters);
        this.#reject((letter) => (own.has(letter) ? rejected.get(letter.origin.offset) : undefined));
      }
      return undefined;
    };
    const sources = [...groupBy(this.#letters, sourceKey).values()];
    return (await Promise.all(sources.map(check))).find(isFailure);
  }

  /** Rejects the resend of dead flow parents that must still wait for their children. */
  async checkParents(): Promise<Failure | undefined> {
    const tokens = this.#letters.flatMap(({ headers }) => flowTokenOf(headers) ?? []);
    if (tokens.length === 0 || this.#parameters.action.mode === 'discard') return undefined;
    const found = await this.#options.flows.blockedResends(this.#log.groupId, tokens);
    if (isFailure(found)) return found;
    const blocked = new Set<string | undefined>(found);
    this.#reject(({ headers }) => (blocked.has(flowTokenOf(headers)) ? OPEN_CHILDREN : undefined));
    return undefined;
  }

  /**
   * Appends the control records that make the decision to discard, copy or redeliver the dead letters
   * durable.
   */
  async decide(deadlineMs: number): Promise<Failure | undefined> {
    const { action } = this.#parameters;
    const error = (await this.#log.readAll(deadlineMs)) ?? this.#removeClosedLetters();
    if (error !== undefined || this.#letters.length === 0) return error;
    const failed = await (action.mode === 'copy'
      ? this.#decideCopies(action, deadlineMs)
      : this.#decideWithoutCopies());
    // Reading the log starts the resends that were just appended. Do this even after an error, because some
    // appends may have succeeded.
    const unread = await this.#log.readAll(deadlineMs);
    return failed ?? unread;
  }

  async #decideWithoutCopies(): Promise<Failure | undefined> {
    const { producer, cancellations } = this.#options;
    const { action } = this.#parameters;
    for (const letters of groupBy(this.#letters, sourceKey).values()) {
      if (action.mode === 'redeliver') {
        // Charge the produce quota for a redelivery. Otherwise a client with only read access could redeliver
        // and reject a record in a loop, and make brokers write unlimited dead letters.
        if (producer.isThrottled(action.owner)) return THROTTLED;
        producer.charge(
          action.owner,
          letters.reduce((sum, letter) => sum + sizeOfRecord(letter), 0),
        );
      }
      const discards =
        action.mode === 'discard' ? letters.flatMap((letter) => this.#toCancellations(letter)) : [];
      const error = await cancellations.run(
        this.#log.groupId,
        discards,
        () => this.#append(letters, undefined),
        () => true,
      );
      if (error !== undefined) return error;
    }
    return undefined;
  }

  #toCancellations({ origin, headers, offset }: OpenDeadLetter): readonly Cancellation[] {
    // Validate the origin headers, because any user with write access to the topic can forge a dead letter.
    if (!isTopicId(origin.topicId)) return [];
    const discard = {
      partition: this.#log.source.partition.index,
      offset,
      requestId: this.#parameters.requestId,
    };
    const [job, attempt] = [identifyJob(origin, headers, 0), Math.max(0, origin.deliveryCount)];
    return [{ position: origin, job, attempt, reason: 'discarded', isDelayed: false, discard }];
  }

  async #decideCopies({ topic: name, owner }: CopyAction, deadlineMs: number): Promise<Failure | undefined> {
    const { image, producer } = this.#options;
    const { groupId, source } = this.#log;
    const topic = image().topicByName(name);
    if (topic === undefined) return failure('UNKNOWN_TOPIC_OR_PARTITION', `the topic ${name} does not exist`);
    this.#reject(({ origin }) => (origin.isMissing ? MISSING : undefined));
    const unknown = name === groupId ? await this.#rejectTakenIds(topic.id, deadlineMs) : undefined;
    if (unknown !== undefined) return unknown;
    const partitionOf = (letter: OpenDeadLetter) => copyPartition(letter, topic.partitions.length);
    const batches: OpenDeadLetter[][] = [
      ...groupBy(this.#letters, (letter) => `${sourceKey(letter)}:${partitionOf(letter)}`).values(),
    ];
    for (let letters = batches.shift(); letters !== undefined; letters = batches.shift()) {
      const first = letters[0]!;
      const blocked = producer.check({ topicId: topic.id, owner, source: source.partition.topic });
      if (blocked !== undefined) return blocked.type === 'throttled' ? THROTTLED : blocked.error;
      const target = { topicId: topic.id, partition: partitionOf(first) };
      const from = movedFrom({ groupId, source: first.origin, target });
      const queueTopicId = targetQueueTopicId(image(), { groupId, target });
      const batch = buildCopyBatch(
        letters,
        source.clock.wallMs(),
        { codecs: source.codecs },
        from,
        queueTopicId,
      );
      const invalid = producer.validate(
        topic.name,
        batch,
        letters.length === 1 ? addedHeaderBytes(first, from) : 0,
      );
      if (invalid === undefined) {
        producer.charge(owner, batch.length);
        const error = await this.#append(letters, target);
        if (error !== undefined) return error;
      } else if (letters.length === 1) this.#noteRejection(first, invalid);
      // Halves the batch until it fits, or the dead letters that cause the error are found.
      else batches.unshift(letters.slice(0, letters.length >> 1), letters.slice(letters.length >> 1));
    }
    return undefined;
  }

  /**
   * Rejects dead jobs whose ID now belongs to an unfinished job, because only one of two such jobs could be
   * found or cancelled. Also rejects jobs that a later revision has superseded, which must keep the ID.
   */
  async #rejectTakenIds(topicId: TopicId, deadlineMs: number): Promise<Failure | undefined> {
    const ids = this.#letters.flatMap(({ headers }) => jobHeaders(headers)?.id ?? []);
    if (ids.length === 0) return undefined;
    const areStored = (): boolean =>
      this.#resends.running.every(({ mode, isDone }) => isDone || mode !== 'copy');
    const holders =
      (await this.#log.until(areStored, deadlineMs, 'the queue has not stored earlier resent jobs yet')) ??
      (await this.#options.jobIds.holders(topicId, ids));
    if (isFailure(holders)) return holders;
    const taken = new Set(holders.filter(({ isFinished }) => !isFinished).map(({ id }) => id));
    const revised = holders.filter(({ revision }) => revision > 0);
    this.#reject(({ headers }) => {
      const job = jobHeaders(headers);
      if (job === undefined) return undefined;
      const { id } = job;
      if (revised.some((holder) => holder.id === id && holder.revision > job.revision))
        return failure('DUPLICATE_RESOURCE', `a later revision has its ID ${JSON.stringify(id)}: discard it`);
      if (!taken.has(id)) return void taken.add(id);
      const message = `an unfinished job has its ID ${JSON.stringify(id)}: discard it, or wait until that job is finished`;
      return failure('POLICY_VIOLATION', message);
    });
    return undefined;
  }

  /**
   * Appends one control record with the decision for `letters`, which must all come from the same source
   * partition and leader epoch.
   */
  async #append(
    letters: readonly OpenDeadLetter[],
    target: DeadLetterResolution['target'],
  ): Promise<Failure | undefined> {
    const { producers } = this.#options;
    const { action, requestId } = this.#parameters;
    const { groupId, scan } = this.#log;
    const producer = await producers.acquire();
    if (isFailure(producer)) return producer;
    invariant(
      letters.every(({ origin, offset }) => scan.open.isOpen(origin, offset)),
      'only open dead letters are resent or discarded',
    );
    const resolution: DeadLetterResolution = {
      groupId,
      requestId,
      source: letters[0]!.origin,
      offsets: letters.map(({ offset }) => offset),
      recordOffsets: letters.map(({ origin }) => origin.offset),
      endOffset: scan.endOffset,
      target,
    };
    const type = action.mode === 'redeliver' ? 'redelivery' : 'resolution';
    const error = await this.#log.append({ type, resolution }, producer);
    if (target === undefined) producers.release(producer);
    else if (error === undefined) this.#resends.adopt(producer);
    return error;
  }

  /**
   * Removes dead letters that were already resent or discarded from the request. Returns a retriable error if
   * a redelivery of a remaining one is still in progress.
   */
  #removeClosedLetters(): Failure | undefined {
    const { open, pending } = this.#log.scan;
    const letters = this.#letters.filter(({ origin, offset }) => open.isOpen(origin, offset));
    // A record's dead letter can have been written twice, and the request can name both copies. Keep only the
    // first.
    const byRecord = groupBy(letters, ({ origin }) => recordKey(origin, origin.offset));
    this.#letters = [...byRecord.values()].map((same) => same[0]);
    const redelivered = new Set(
      [...pending.values()].flatMap(({ mode, resolution }) =>
        mode === 'redeliver'
          ? resolution.recordOffsets.map((offset) => recordKey(resolution.source, offset))
          : [],
      ),
    );
    const busy = this.#letters.find(({ origin }) => redelivered.has(recordKey(origin, origin.offset)));
    return (
      busy &&
      failure('OFFSET_NOT_AVAILABLE', `the dead letter at offset ${busy.offset} is being resent: try again`)
    );
  }

  #noteRejection({ origin, headers, offset }: OpenDeadLetter, cause: Failure): void {
    // DUPLICATE_RESOURCE means that a later revision has superseded the job. A client that resends all jobs
    // ignores this error, so it must not overwrite a different one.
    if (cause.error === 'DUPLICATE_RESOURCE' && this.rejection !== undefined) return;
    const { action } = this.#parameters;
    const isJob = action.mode === 'copy' && action.topic === this.#log.groupId && isTopicId(origin.topicId);
    this.rejection = isJob
      ? failure(
          cause.error,
          `the job ${JSON.stringify(identifyJob(origin, headers, 0).id)} stays dead: ${cause.message}`,
        )
      : staysOpenError(offset, cause);
  }

  #reject(check: (letter: OpenDeadLetter) => Failure | undefined): void {
    this.#letters = this.#letters.filter((letter) => {
      const error = check(letter);
      if (error !== undefined) this.#noteRejection(letter, error);
      return error === undefined;
    });
  }
}

export const staysOpenError = (offset: number, { error, message }: Failure): Failure =>
  failure(error, `the dead letter at offset ${offset} stays open: ${message}`);

const sourceKey = ({ origin }: OpenDeadLetter): string => deadLetterSourceKey(origin);

const recordKey = (source: DeadLetterSource, offset: number): string =>
  `${deadLetterSourceKey(source)}:${offset}`;
