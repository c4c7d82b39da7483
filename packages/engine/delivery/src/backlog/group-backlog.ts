// The backlog of one share group as one broker knows it: its own partitions exactly, and the others from the
// reports of their leaders.
//
// Contract: an append never waits for another broker. Between two exchanges of reports, a leader fills only
// its part of the free space. A partition whose leader is unreachable or still counting keeps its last size.

import { BACKLOG_MAX_BYTES_CONFIG, BACKLOG_MAX_RECORDS_CONFIG } from '@tidemark/config';
import type { TopicImage } from '@tidemark/controller';
import { DeadlineTimer, failure, isFailure, type BrokerId, type Clock, type Failure } from '@tidemark/core';
import {
  addSizes,
  EMPTY_BACKLOG,
  isExhausted,
  leaderAllowance,
  overflowPosition,
  reachesLimit,
  subtractSizes,
  type BacklogSize,
} from '@tidemark/queue';
import type { Partition } from '@tidemark/replica';
import type { BacklogLimit } from '../share-partition/share-settings.ts';
import { backlogKey, type BacklogReport, type PartitionReport } from './backlog-report.ts';
import type { PartitionBacklog } from './partition-backlog.ts';

export interface GroupBacklogOptions {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly groupId: string;
  readonly nextSequence: () => number;
  readonly exchange: (to: BrokerId, report: BacklogReport) => Promise<BacklogReport | Failure>;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

/**
 * Interval between a leader's reports while its backlog changes. `IDLE_REPORT_MS` applies while it is
 * unchanged.
 */
const REPORT_MS = 100;
const IDLE_REPORT_MS = 1_000;
/**
 * When a broker begins to lead partitions of the group, it accepts no records until the sizes of all
 * partitions are known, but waits at most this long for other partitions.
 */
const FIRST_REPORTS_MS = 5_000;
/**
 * A leader reports early when it has used about a quarter of its share of the free backlog space. Each
 * exchange of reports renews that share, so the leader rarely exhausts it.
 */
const EARLY_REPORT_FACTOR = 4;
const UNLIMITED: BacklogSize = { records: Infinity, bytes: Infinity };
const SETTINGS = { records: BACKLOG_MAX_RECORDS_CONFIG, bytes: BACKLOG_MAX_BYTES_CONFIG };

export class GroupBacklog {
  readonly #options: GroupBacklogOptions;
  readonly #timer: DeadlineTimer;
  readonly #createdAtMs: number;
  readonly #led = new Map<Partition, PartitionBacklog>();
  /**
   * The latest report for each partition of the group, keyed by `backlogKey`. A value is undefined until the
   * first report arrives.
   */
  #reports = new Map<string, (PartitionReport & { readonly sequence: number }) | undefined>();
  /**
   * Cached sum of the reports for partitions that other brokers lead. It is reset to undefined whenever an
   * input changes.
   */
  #remote: { readonly size: BacklogSize; readonly isKnown: boolean } | undefined;
  #peers: readonly BrokerId[] = [];
  #limit: BacklogLimit;
  #unreported = EMPTY_BACKLOG;
  #reported = { size: EMPTY_BACKLOG, atMs: -Infinity };
  #isExchanging = false;
  #isClosed = false;
  /**
   * Number of records that the limit has rejected or turned into dead letters. A rejected record counts again
   * with each retry.
   */
  overflowCount = 0;

  constructor(options: GroupBacklogOptions, limit: BacklogLimit) {
    const { clock, onFatal } = options;
    this.#options = options;
    this.#limit = limit;
    this.#createdAtMs = clock.monotonicMs();
    this.#timer = new DeadlineTimer(clock, () => void this.#tick().catch(onFatal));
    this.#timer.setAt(this.#createdAtMs);
  }

  get limit(): BacklogLimit {
    return this.#limit;
  }

  get led(): ReadonlyMap<Partition, PartitionBacklog> {
    return this.#led;
  }

  /** The total backlog of the group's partitions that this broker leads. */
  get localSize(): BacklogSize {
    let size = EMPTY_BACKLOG;
    for (const backlog of this.#led.values()) {
      size = addSizes(
        size,
        backlog.isCounted ? backlog.size : (this.#reports.get(backlog.key) ?? backlog.size),
      );
    }
    return size;
  }

  configure(limit: BacklogLimit, topics: readonly TopicImage[]): void {
    this.#limit = limit;
    const keys = topics.flatMap(({ id, partitions }) => partitions.map((_, index) => backlogKey(id, index)));
    this.#reports = new Map(keys.map((key) => [key, this.#reports.get(key)]));
    const leaders = new Set(
      topics.flatMap(({ partitions }) => partitions.map(({ leader }) => leader as BrokerId)),
    );
    this.#peers = [...leaders].filter((leader) => leader >= 0 && leader !== this.#options.self);
    this.#remote = undefined;
  }

  add(partition: Partition, backlog: PartitionBacklog): void {
    this.#led.set(partition, backlog);
    this.#remote = undefined;
  }

  remove(partition: Partition): void {
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
    this.#remote = undefined;
  }

  /**
   * Returns how many records and bytes the partition may append for the group now. Pass `producerId` for a
   * transactional append.
   */
  allowance(partition: Partition, producerId: number | undefined): BacklogSize {
    // Add the estimate for records that cannot be read from the object store. Under the `dead-letter` policy,
    // reported sizes omit it, because a mere estimate must not push other records out of the queue.
    const unlisted =
      this.#limit.overflow === 'reject' ? EMPTY_BACKLOG : this.#led.get(partition)!.assumedSize;
    const allowance = this.#isCounted(partition)
      ? leaderAllowance(addSizes(this.#size, unlisted), this.#unreported, this.#peers.length + 1, this.#limit)
      : EMPTY_BACKLOG;
    // A transaction that has already written records may exceed the limit. Members cannot consume past an
    // open transaction, so they could never free space for its remaining records.
    return producerId !== undefined && isExhausted(allowance) && this.#hasOpenTransaction(producerId)
      ? UNLIMITED
      : allowance;
  }

  /** The error for records beyond the allowance. */
  rejection(partition: Partition): Failure {
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `queue ${this.#options.groupId.slice(0, 249)} ${this.#rejectionCause(partition)}`,
    );
  }

  appended(added: BacklogSize): void {
    this.#unreported = addSizes(this.#unreported, added);
    if (this.#isReportUrgent) this.#timer.setAt(this.#options.clock.monotonicMs());
  }

  receive({ sequence, partitions }: BacklogReport): void {
    for (const report of partitions) {
      const known = this.#reports.get(report.key);
      const isNewer =
        known === undefined || (report.leaderEpoch - known.leaderEpoch || sequence - known.sequence) > 0;
      const isUseful = report.isCounted || known?.isCounted !== true || report.records > known.records;
      if (isNewer && isUseful && this.#reports.has(report.key))
        this.#reports.set(report.key, { ...report, sequence });
    }
    this.#remote = undefined;
  }

  report(): BacklogReport {
    const { groupId, nextSequence } = this.#options;
    const excess = this.#excess;
    const partitions = [...this.#led.values()].map((backlog) => backlog.report(excess));
    const report = { groupId, sequence: nextSequence(), partitions };
    // Remember this broker's own report, too. It is the fallback size after a partition has moved to another
    // leader, or while it is being recounted.
    this.receive(report);
    return report;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    for (const partition of this.#led.keys()) this.remove(partition);
  }

  get #others(): { readonly size: BacklogSize; readonly isKnown: boolean } {
    if (this.#remote !== undefined) return this.#remote;
    const own = new Set([...this.#led.values()].map(({ key }) => key));
    const reports = [...this.#reports].filter(([key]) => !own.has(key)).map(([, report]) => report);
    return (this.#remote = {
      size: reports.reduce(
        (sum: BacklogSize, report) => addSizes(sum, report ?? EMPTY_BACKLOG),
        EMPTY_BACKLOG,
      ),
      isKnown: reports.every((report) => report?.isCounted === true),
    });
  }

  get #size(): BacklogSize {
    return addSizes(this.localSize, this.#others.size);
  }

  get #excess(): BacklogSize {
    return subtractSizes(this.#size, this.#limit);
  }

  get #awaitsFirstReports(): boolean {
    if (this.#options.clock.monotonicMs() - this.#createdAtMs >= FIRST_REPORTS_MS) return false;
    return !this.#others.isKnown || [...this.#led.values()].some(({ isCounted }) => !isCounted);
  }

  get #isReportUrgent(): boolean {
    if (this.#limit.overflow !== 'reject' || this.#peers.length === 0 || this.#unreported.records === 0)
      return false;
    const parts = EARLY_REPORT_FACTOR * (this.#peers.length + 1);
    return isExhausted(leaderAllowance(this.#size, this.#unreported, parts, this.#limit));
  }

  #isCounted(partition: Partition): boolean {
    return this.#led.get(partition)!.isCounted && !this.#awaitsFirstReports;
  }

  #rejectionCause(partition: Partition): string {
    const [size, limit] = [this.#size, this.#limit];
    const isFull = reachesLimit(size, limit);
    if (!isFull && !this.#isCounted(partition)) {
      const { error } = this.#led.get(partition)!;
      return `has a limit, and its backlog is not counted yet${error === undefined ? '' : ` (${error.message})`}. Retry later`;
    }
    const assumedRecords = this.#led.get(partition)!.assumedSize.records;
    if (assumedRecords > 0)
      return `may be full: up to ${assumedRecords} waiting records of ${partition.log.name} cannot be counted while the object store is unavailable. Retry later, or see \`tidemark cluster health\``;
    if (limit.overflow === 'dead-letter')
      return `is full, and the oldest records of ${partition.log.name} cannot become dead letters while the object store is unavailable. Retry later, or see \`tidemark cluster health\``;
    const unit =
      limit.records === Infinity || size.bytes / limit.bytes > size.records / limit.records
        ? 'bytes'
        : 'records';
    const state = isFull ? 'is full' : 'has too little space for this batch';
    return `${state}: ${size[unit]} ${unit} are waiting, and ${SETTINGS[unit]} (maxBacklog of a queue) is ${limit[unit]}. Retry later, add workers, or raise the limit`;
  }

  #hasOpenTransaction(producerId: number): boolean {
    const led = new Map([...this.#led.values()].map((backlog) => [backlog.key, backlog]));
    return [...this.#reports].some(
      ([key, report]) => (led.get(key) ?? report)?.producerIds.includes(producerId) === true,
    );
  }

  async #tick(): Promise<void> {
    if (this.#isExchanging) return;
    const { clock } = this.#options;
    const { size, atMs } = this.#reported;
    const { records, bytes } = this.localSize;
    const isDue =
      records !== size.records ||
      bytes !== size.bytes ||
      this.#unreported.records > 0 ||
      this.#awaitsFirstReports ||
      this.#isOverflowing ||
      clock.monotonicMs() - atMs >= IDLE_REPORT_MS;
    this.#isExchanging = true;
    const removedCount = isDue ? await this.#overflow(await this.#exchange()) : 0;
    this.#isExchanging = false;
    const waitMs = this.#isReportUrgent ? 0 : removedCount > 0 ? REPORT_MS / 10 : REPORT_MS;
    if (!this.#isClosed) this.#timer.setAt(clock.monotonicMs() + waitMs);
  }

  get #isOverflowing(): boolean {
    const { records, bytes } = this.#excess;
    return this.#limit.overflow === 'dead-letter' && records + bytes > 0;
  }

  /**
   * Sends this broker's report to the other leaders, and resolves with the reports of the leaders that have
   * responded.
   */
  async #exchange(): Promise<readonly PartitionReport[]> {
    const { clock, exchange } = this.#options;
    const [report, included] = [this.report(), this.#unreported];
    this.#reported = { size: this.localSize, atMs: clock.monotonicMs() };
    const responses = await Promise.all(
      this.#peers.map(async (peer) => {
        const response = await exchange(peer, report);
        // Ignore an unreachable leader, so that it does not block writes to other partitions. Its last report
        // stays in use.
        if (isFailure(response)) return [];
        this.receive(response);
        return response.partitions;
      }),
    );
    this.#unreported = subtractSizes(this.#unreported, included);
    return responses.flat();
  }

  /**
   * Turns the oldest records above the limit into dead letters, and resolves with their number. It uses only
   * fresh reports, because the records in older reports may have been delivered since.
   */
  async #overflow(fresh: readonly PartitionReport[]): Promise<number> {
    if (!this.#isOverflowing) return 0;
    // Deduplicate by partition, because both the old and the new leader can report a partition during a
    // leader change.
    const reports = new Map([...fresh, ...this.report().partitions].map((report) => [report.key, report]));
    const position = overflowPosition(
      [...reports.values()].filter(({ key }) => this.#reports.has(key)),
      this.#limit,
    );
    if (position === undefined) return 0;
    const counts = await Promise.all([...this.#led.values()].map((backlog) => backlog.overflow(position)));
    const count = counts.reduce((sum, each) => sum + each, 0);
    this.overflowCount += count;
    return count;
  }
}
