// One partition of a dead-letter topic, as its leader reads and writes it for one group during one
// leadership.
//
// Contract: calls of `readAll` and `catchUp` must not overlap. After `end`, all calls fail with
// NOT_LEADER_OR_FOLLOWER.

import { Sleeper } from '@tidemark/async';
import { failure, isFailure, type Failure } from '@tidemark/core';
import { readBatchHeader } from '@tidemark/record';
import { waitForCommit } from '@tidemark/replica';
import { checkLeaderCaughtUp, type ScanSource } from '../scan/scan-records.ts';
import {
  deadLetterResolutionBatch,
  type DeadLetterResolutionRecord,
  type ResendProducer,
} from './dead-letter-resolutions.ts';
import { DeadLetterScan } from './dead-letter-scan.ts';

const COMMIT_TIMEOUT_MS = 5_000;
const POLL_MS = 2;

export class DeadLetterLog {
  readonly source: ScanSource;
  readonly groupId: string;
  readonly scan: DeadLetterScan;
  /** Used for all waits and retries. `end` closes it, which interrupts them. */
  readonly sleeper: Sleeper;
  readonly #onCaughtUp: () => void;

  /** `onCaughtUp` is called whenever `scan` has reached the high watermark. */
  constructor(source: ScanSource, groupId: string, onCaughtUp: () => void) {
    this.source = source;
    this.groupId = groupId;
    this.scan = new DeadLetterScan(source, groupId);
    this.sleeper = new Sleeper(source.clock);
    this.#onCaughtUp = onCaughtUp;
  }

  get name(): string {
    return this.source.partition.log.name;
  }

  get loading(): Failure {
    return failure('OFFSET_NOT_AVAILABLE', `the leader is still reading ${this.name}: try again`);
  }

  /** Resolves when the record is committed. */
  async append(record: DeadLetterResolutionRecord, producer: ResendProducer): Promise<Failure | undefined> {
    const { partition, clock } = this.source;
    const error = this.#ended ?? partition.checkLeader(undefined) ?? partition.checkAppend('all');
    if (error !== undefined) return error;
    const bytes = deadLetterResolutionBatch(record, producer, clock.wallMs());
    const appended = partition.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }], {
      mayExceedSegment: true,
    });
    return appended.ok
      ? waitForCommit(partition, appended, { clock, timeoutMs: COMMIT_TIMEOUT_MS })
      : appended;
  }

  /**
   * Reads the log to its current end. It first waits for uncommitted records, because these can be decisions
   * of earlier requests that have timed out.
   */
  async readAll(deadlineMs: number): Promise<Failure | undefined> {
    const { partition } = this.source;
    const endOffset = partition.log.nextOffset;
    // A failed write moves the end of the log back, so `endOffset` itself may never be committed.
    const isCommitted = (): boolean =>
      partition.highWatermark >= Math.min(endOffset, partition.log.nextOffset);
    const error = await this.until(isCommitted, deadlineMs, `${this.name} still has uncommitted records`);
    const unread = error ?? (await this.catchUp(deadlineMs));
    if (isFailure(unread)) return unread;
    return unread > 0 ? this.loading : undefined;
  }

  /** Reads up to the high watermark. Returns the number of offsets that are left at the deadline. */
  async catchUp(deadlineMs: number): Promise<number | Failure> {
    const { scan, source } = this;
    const { highWatermark } = source.partition;
    const error =
      this.#ended ?? checkLeaderCaughtUp(source.partition) ?? (await scan.readTo(highWatermark, deadlineMs));
    if (error !== undefined) return error;
    if (scan.endOffset < highWatermark) return highWatermark - scan.endOffset;
    this.#onCaughtUp();
    return 0;
  }

  /**
   * Polls until `isTrue` returns true. At the deadline, fails with REQUEST_TIMED_OUT and the message
   * `problem`.
   */
  async until(isTrue: () => boolean, deadlineMs: number, problem: string): Promise<Failure | undefined> {
    while (!isTrue()) {
      if (this.#ended !== undefined) return this.#ended;
      if (this.source.clock.monotonicMs() >= deadlineMs) return failure('REQUEST_TIMED_OUT', problem);
      await this.sleeper.sleep(POLL_MS);
    }
    return undefined;
  }

  end(): void {
    this.sleeper.close();
  }

  get #ended(): Failure | undefined {
    if (!this.sleeper.isClosed) return undefined;
    return failure('NOT_LEADER_OR_FOLLOWER', `this broker does not lead ${this.name} any more`);
  }
}
