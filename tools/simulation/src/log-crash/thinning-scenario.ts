// A log in which all records have expired, but every third one is still needed. Thinning may remove the
// others, so the rules of `compaction-model.ts` apply as if these were aborted.

import { OffsetSet, TidemarkError, type Clock, type LeaderEpoch } from '@tidemark/core';
import { defaultLogConfig, type LogConfig } from '@tidemark/log';
import { BatchBuilder, readBatchHeader } from '@tidemark/record';
import type { CompactionExpectation, ModelRecord } from './compaction-model.ts';
import type { ScenarioLogAccess } from './scenario-log.ts';

export const thinnedScenarioConfig: LogConfig = {
  ...defaultLogConfig,
  retentionBytes: 0,
  fileDeleteDelayMs: 1_500,
};

const isNeeded = ({ offset }: ModelRecord): boolean => offset % 3 === 2;

export class ThinningScenario {
  readonly #access: ScenarioLogAccess;
  readonly #clock: Clock;
  readonly #builder = new BatchBuilder({ capacityBytes: 1024 });
  readonly #records: ModelRecord[] = [];
  #durableEnd = 0;

  constructor(access: ScenarioLogAccess, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
  }

  expectation(): CompactionExpectation {
    this.#durableEnd = Math.max(this.#durableEnd, this.#access.log?.flushedOffset ?? 0);
    return {
      records: this.#records.filter(isNeeded),
      aborted: this.#records.filter((record) => !isNeeded(record)),
      leaving: [],
      durableEnd: this.#durableEnd,
      highestEnd: this.#records.length,
      nowMs: this.#clock.wallMs(),
      deleteRetentionMs: 0,
    };
  }

  /** The story must end if this rejects. */
  async append(): Promise<void> {
    const [offset, appendedMs] = [this.#records.length, this.#clock.wallMs()];
    const [key, value] = [`k${offset}`, `${offset}`.padEnd(300, '.')];
    this.#builder.reset();
    this.#builder.append(appendedMs, Buffer.from(key), Buffer.from(value));
    const bytes = this.#builder.build({}).slice();
    const result = this.#access.log!.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }], {
      leaderEpoch: 1 as LeaderEpoch,
      origin: 'leader',
    });
    if (!result.ok) throw TidemarkError.from(result);
    this.#records.push({ offset, key, value, appendedMs });
    await result.written;
  }

  async thin(): Promise<void> {
    const log = this.#access.log!;
    const needed = this.#records.filter(isNeeded).map(({ offset }) => [offset, offset + 1] as const);
    await log.thinning.run({
      needed: OffsetSet.fromRanges(needed),
      present: OffsetSet.ALL,
      nowMs: this.#clock.wallMs(),
      highWatermark: log.logEndOffset,
    });
  }
}
