// Deletes the local records that `retention.ms` or `retention.bytes` no longer keeps, whether or not they are
// uploaded. Like DeleteRecords, it needs only the controller, so the disks stay within these limits while the
// store is down. Contract: the start offset moves only if all records before it have expired, in both tiers.

import { NO_LIMIT } from '@tidemark/config';
import { confirmedTime, TidemarkError, type Offset } from '@tidemark/core';
import { applyLocalRetention } from '@tidemark/replica';
import type { Leadership } from './leadership.ts';

export class TotalRetention {
  readonly #leadership: Leadership;
  /** Monotonic time at which the last successful run ended. */
  #checkedMs = -Infinity;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    leadership.partition.log.expiringEnd = 0;
  }

  isDue(nowMs: number): boolean {
    return nowMs - this.#checkedMs >= this.#leadership.context.settings.retentionCheckMs;
  }

  /** Rejects with TidemarkError, and is then still due. */
  async run(): Promise<void> {
    const { context, partition, prefix, leaderEpoch } = this.#leadership;
    const { clock, commits, floors } = context;
    const { log, topicId, index } = partition;
    // A commit whose outcome is not known is repeated.
    if (log.expiringEnd === 0) await this.#chooseExpiringEnd();
    const startOffset = log.expiringEnd;
    if (startOffset > 0) {
      const change = { topicId, partition: index, leaderEpoch, prefix, startOffset, next: undefined };
      const failed = await commits.commit(change);
      this.#leadership.assertCurrent();
      if (failed?.error !== 'REQUEST_TIMED_OUT') log.expiringEnd = 0;
      if (failed !== undefined) throw TidemarkError.from(failed);
      await applyLocalRetention(partition, floors, clock.wallMs());
    }
    this.#checkedMs = clock.monotonicMs();
  }

  async #chooseExpiringEnd(): Promise<void> {
    const { context, partition, tiering } = this.#leadership;
    const { clock, floors } = context;
    const { log, settings } = partition;
    const nowMs = clock.wallMs();
    const newestMs = this.#newestRemoteOnlyMs;
    const remoteAgeMs = confirmedTime(clock, nowMs, newestMs) - newestMs;
    const limits = {
      retentionBytes: tiering.retentionBytes,
      retentionMs: remoteAgeMs > tiering.retentionMs ? tiering.retentionMs : NO_LIMIT,
    };
    if (limits.retentionBytes === NO_LIMIT && limits.retentionMs === NO_LIMIT) return;
    const expiredEnd = async (upTo: number): Promise<number> =>
      (await partition.localLog.expiredSegments(nowMs, upTo as Offset, limits)).endOffset;
    const removableEnd = (): number =>
      Math.min(
        floors.removableEnd(partition, 'retention'),
        floors.removableEnd(partition, 'remoteRetention'),
      );
    if ((await expiredEnd(partition.highWatermark)) <= log.localLogStartOffset) return;
    await floors.update(partition, 'remoteRetention');
    const endOffset = await expiredEnd(removableEnd());
    this.#leadership.assertLeading();
    // Set `expiringEnd` without an `await` after these checks, so that no job can be resent in between and
    // make its record needed again.
    if (partition.settings === settings && endOffset > log.localLogStartOffset && endOffset <= removableEnd())
      log.expiringEnd = endOffset;
  }

  /**
   * An upper bound for the time of the records that have left the disk. They can be newer than the local
   * ones.
   */
  get #newestRemoteOnlyMs(): number {
    const { context, partition, state } = this.#leadership;
    const { logStartOffset, localCompleteFrom, remoteEndOffset } = partition.log;
    if (logStartOffset === localCompleteFrom) return -Infinity;
    // The metadata lacks some uploads, so the age of their records is unknown. Treat them as not expired.
    if (remoteEndOffset < localCompleteFrom) return Infinity;
    const manifest = context.catalog.cachedManifest(state.manifest!);
    if (manifest === undefined) return state.maxTimestampMs;
    const remoteOnly = manifest.extents.filter(
      ({ baseOffset, endOffset }) => endOffset > logStartOffset && baseOffset < localCompleteFrom,
    );
    return Math.max(...remoteOnly.map(({ newestMs }) => newestMs));
  }
}
