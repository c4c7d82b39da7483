// Handles `open`, `append` and `read` calls for the event logs that this broker leads. The callers (writers)
// are the leaders of the partitions that contain the jobs.
//
// Contract: each job partition has one session at a time. `open` ends the previous session, so a delayed
// append cannot land after its writer has read the log. Sessions are only in memory, and end with the
// leadership. Deposed writers are fenced through the metadata: `open` requires an image with the writer's
// leader epoch, and every later leader of the event log has that image or a newer one.

import { withTimeout } from '@tidemark/async';
import {
  failure,
  isFailure,
  type Failure,
  type Offset,
  type PartitionIndex,
  type ProducerId,
} from '@tidemark/core';
import { decodeJobEvent, decodeLoggedChange, type JobEvent, type LoggedChange } from '@tidemark/queue';
import { readBatchHeader, type Codecs, type ValidatedBatch } from '@tidemark/record';
import {
  CpuThrottle,
  waitForCommit,
  type CallContext,
  type Partition,
  type ReplicaManager,
  type TransactionVerifier,
} from '@tidemark/replica';
import type { JobResults } from '../job-results/job-results.ts';
import { COMMITTED_RECORDS, openTransactionOffset } from '../scan/job-selection.ts';
import { checkLeaderCaughtUp, scanRecords } from '../scan/scan-records.ts';
import { batchBytes, type ScannedRecords } from '../scan/scanned-records.ts';
import type {
  EventLogMessage,
  EventLogRequest,
  EventLogResponse,
  EventSource,
  ReplayedEvent,
} from './event-log-messages.ts';

export interface EventLogLeaderOptions extends CallContext {
  readonly codecs: Codecs;
  readonly replicas: Pick<ReplicaManager, 'findPartition' | 'joinTransaction'>;
  readonly transactions: TransactionVerifier;
  readonly results: Pick<JobResults, 'hasSessions'>;
}

type AppendResult = EventLogResponse<'append'>['results'][number];

/** How much of the log one `read` scans. */
const READ_BYTES = 2 * 1024 * 1024;
/** How long a `read` waits for the end of a transaction, in ms. */
const WAIT_MS = 2_000;
const NOTHING = new Uint8Array(0);
const SESSION_ENDED = failure('FENCED_LEADER_EPOCH', 'the session with the event log has ended');
const TOO_LATE = failure('REQUEST_TIMED_OUT', 'the event log has not committed its records in time');

const sourceKey = ({ topicId, partition }: EventSource): string => `${topicId}:${partition}`;

export class EventLogLeader {
  readonly #options: EventLogLeaderOptions;
  /**
   * For each leadership of an event log, a map from job partition (`sourceKey`) to its current session
   * number.
   */
  readonly #sessions = new WeakMap<object, Map<string, number>>();
  #lastSession = 0;

  constructor(options: EventLogLeaderOptions) {
    this.#options = options;
  }

  handle(message: EventLogMessage, timeoutMs: number): Promise<object | Failure> {
    const { topicId, leaderEpoch } = message.request.log;
    const log = this.#options.replicas.findPartition({
      topic: undefined,
      topicId,
      partition: 0 as PartitionIndex,
    });
    if (isFailure(log)) return Promise.resolve(log);
    const error = log.checkLeader(leaderEpoch);
    if (error !== undefined) return Promise.resolve(error);
    if (message.call === 'append') return this.#append(log, message.request, timeoutMs);
    return message.call === 'open'
      ? this.#open(log, message.request, timeoutMs)
      : this.#read(log, message.request);
  }

  async #open(
    log: Partition,
    { source }: EventLogRequest<'open'>,
    timeoutMs: number,
  ): Promise<EventLogResponse<'open'> | Failure> {
    const fenced = this.#checkEpoch(source);
    if (fenced !== undefined) return fenced;
    const sessions = this.#sessions.get(log.leading!) ?? new Map<string, number>();
    const session = ++this.#lastSession;
    this.#sessions.set(log.leading!, sessions.set(sourceKey(source), session));
    const endOffset = log.log.nextOffset;
    return (await this.#committed(log, endOffset, timeoutMs)) ?? { session, endOffset };
  }

  async #append(
    log: Partition,
    { log: { leaderEpoch }, writer, batches }: EventLogRequest<'append'>,
    timeoutMs: number,
  ): Promise<EventLogResponse<'append'> | Failure> {
    const { clock, replicas, transactions } = this.#options;
    const check = (): Failure | undefined =>
      log.checkLeader(leaderEpoch) ?? (writer && this.#checkSession(log, writer)) ?? log.checkAppend('all');
    let endOffset = 0;
    const append = async (
      bytes: Uint8Array,
      transactionalId: string | undefined,
    ): Promise<AppendResult | Failure> => {
      const header: readonly ValidatedBatch[] = [Object.assign(readBatchHeader(bytes), { at: 0 })];
      const joining =
        transactionalId === undefined
          ? undefined
          : replicas.joinTransaction(log, header, transactionalId, transactions);
      // There must be no await between joining the transaction and appending, because a transaction marker
      // that arrived in between would go unnoticed.
      const rejection = joining instanceof Promise ? (await joining)() : joining;
      const fenced = check();
      if (fenced !== undefined) return fenced;
      const appended = rejection ?? log.append(bytes, header, { mayExceedSegment: true });
      if (!appended.ok) return transactionalId === undefined ? appended : { offset: 0, error: appended };
      endOffset = appended.lastOffset + 1;
      return (await waitForCommit(log, appended, { clock, timeoutMs })) ?? { offset: appended.baseOffset };
    };
    const appends = batches.map(({ bytes, transactionalId }) => append(bytes, transactionalId));
    const results = appends.length === 1 ? [await appends[0]!] : await Promise.all(appends);
    const hasReaders = this.#options.results.hasSessions(log);
    return results.find(isFailure) ?? { results: results as readonly AppendResult[], endOffset, hasReaders };
  }

  async #read(
    log: Partition,
    { source, from, to, waitsFor }: EventLogRequest<'read'>,
  ): Promise<EventLogResponse<'read'> | Failure> {
    const { clock, codecs } = this.#options;
    const decidedTo =
      waitsFor === undefined
        ? log.lastStableOffset
        : await this.#awaitMarker(log, waitsFor as ProducerId, from);
    const error = checkLeaderCaughtUp(log);
    if (error !== undefined) return error;
    const { leading } = log;
    // After an unclean election, the log can end before the requested offset `to`.
    const endOffset = Math.min(to, log.highWatermark);
    const found: Found = { events: [], changes: [] };
    const range = { selection: COMMITTED_RECORDS, from, to: endOffset };
    const budget = { maxBytes: to - from === 1 ? 1 : READ_BYTES, throttle: new CpuThrottle(clock, 0) };
    const scanned = await scanRecords(
      { partition: log, clock, codecs },
      range,
      budget,
      (records) => collect(records, source, decidedTo, found) ?? 'continue',
    );
    if (isFailure(scanned)) return scanned;
    if (log.leading !== leading) return SESSION_ENDED;
    return { ...found, nextOffset: scanned.nextOffset < endOffset ? scanned.nextOffset : to };
  }

  #checkSession(
    log: Partition,
    { source, session }: NonNullable<EventLogRequest<'append'>['writer']>,
  ): Failure | undefined {
    return this.#sessions.get(log.leading!)?.get(sourceKey(source)) === session
      ? this.#checkEpoch(source)
      : SESSION_ENDED;
  }

  #checkEpoch({ topicId, partition, leaderEpoch }: EventSource): Failure | undefined {
    const partitions = this.#options.image().topicById(topicId)?.partitions ?? [];
    const known = partitions.at(partition)?.leaderEpoch ?? -1;
    if (known === leaderEpoch) return undefined;
    const message = `the jobs have leader epoch ${known} in the metadata of their event log's leader, not ${leaderEpoch}`;
    return failure(known > leaderEpoch ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH', message);
  }

  async #committed(log: Partition, endOffset: Offset, timeoutMs: number): Promise<Failure | undefined> {
    if (log.highWatermark >= endOffset) return undefined;
    const commit = (): Promise<Failure | undefined> =>
      new Promise((done) => log.onCommitted(endOffset, done));
    return withTimeout(this.#options.clock, timeoutMs, commit, () => TOO_LATE);
  }

  /**
   * Waits briefly for the end of the transaction that wrote the record at `offset`. Returns `offset + 1` if
   * its commit or abort marker is below the high watermark, and otherwise 0.
   */
  async #awaitMarker(log: Partition, producerId: ProducerId, offset: number): Promise<number> {
    await this.#transactionEnded(log, producerId, offset);
    if (log.lastStableOffset > offset) return offset + 1;
    const isOpen = openTransactionOffset(log.log, producerId) <= offset;
    return isOpen || (await this.#committed(log, log.log.nextOffset, WAIT_MS)) !== undefined ? 0 : offset + 1;
  }

  /** Resolves when the transaction with the record at `offset` has its marker, or after `WAIT_MS`. */
  #transactionEnded(log: Partition, producerId: ProducerId, offset: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        log.unwatch(watcher);
        resolve();
      };
      const check = (): void => {
        if (openTransactionOffset(log.log, producerId) > offset) end();
      };
      const watcher = { onHighWatermark: check, onInvalidated: end };
      const timer = this.#options.clock.setTimer(WAIT_MS, end);
      log.watch(watcher);
      check();
    });
  }
}

interface Found {
  readonly events: ReplayedEvent[];
  readonly changes: LoggedChange[];
}

/**
 * Collects the events and state changes that the job partition `source` has written. A batch has a single
 * writer, so it is skipped at the first record of another writer. Transactions at or after the offset
 * `decidedTo` are reported as open.
 */
function collect(
  records: ScannedRecords,
  source: EventSource,
  decidedTo: number,
  { events, changes }: Found,
): Failure | undefined {
  for (const batch of records.batches) {
    const bytes = batchBytes(batch);
    const { isTransactional, producerId, producerEpoch } = readBatchHeader(bytes);
    const transaction = isTransactional
      ? { producerId, producerEpoch, isOpen: batch.firstOffset >= decidedTo || records.undecided.has(batch) }
      : undefined;
    for (const record of records.records([bytes])) {
      const value = record.value() ?? NOTHING;
      const entry = decodeLoggedChange(value) ?? decodeJobEvent(value);
      if (isFailure(entry)) return entry;
      if (entry.topicId !== source.topicId || entry.partition !== source.partition) break;
      if (!('type' in entry))
        changes.push({ ...entry, eventOffset: entry.eventOffset ?? batch.lastOffset + 1 });
      else if (entry.leaderEpoch < 0) break;
      else events.push({ eventOffset: record.offset, event: withoutContent(entry), transaction });
    }
    if (records.failure !== undefined) return records.failure;
  }
  return undefined;
}

function withoutContent(event: JobEvent): JobEvent {
  if (event.type === 'completed') return { ...event, result: NOTHING };
  if (event.type === 'failed') return { ...event, stack: '' };
  if (event.type === 'progress') return { ...event, progress: NOTHING };
  return event.type === 'log' ? { ...event, line: '' } : event;
}
