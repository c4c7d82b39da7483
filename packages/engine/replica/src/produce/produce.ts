// The leader's write path: runs the stages in `stages.ts`, appends, and waits for the acknowledgement that `acks` requires.
//
// Contract: batches are appended at the end of a pass through all stages in which none has waited, so every check holds in the turn of the
// append. Unless a preparation waits, that happens during the call and without a promise. A producer's requests are appended in call order.

import { invariant, isFailure, type Failure, type TimestampMs } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { ProduceStage, ReplicaObserver } from '../replica-observer.ts';
import type {
  AcksLevel,
  PartitionAddress,
  ProduceOutcome,
  ProducePartition,
  ProduceRequest,
} from '../requests.ts';
import {
  acknowledgement,
  outcomeOf,
  settle,
  type AppendAttempt,
  type UnacknowledgedAppend,
} from './acknowledgement.ts';
import type { JobAdmission } from './job-admission.ts';
import type { AppendStage, PendingAppend } from './pending-append.ts';
import { createStages, type StageOptions } from './stages.ts';

export interface ProducePathOptions extends StageOptions {
  readonly find: (address: PartitionAddress) => Partition | Failure;
  readonly observer: ReplicaObserver | undefined;
}

export interface PendingProduce {
  /** One outcome per partition, in request order. Resolves when `acks` is satisfied or has failed. */
  readonly outcomes: Promise<readonly ProduceOutcome[]>;
  /** Resolves when the request's bytes are no longer needed. The caller keeps them valid until then. Never rejects. */
  readonly released: Promise<void>;
}

/** A pass that has stopped at a preparation. */
interface Wait {
  /** The index of the preparation among the stages. */
  readonly stage: number;
  readonly outcome: Promise<unknown>;
}

const NOTHING = Promise.resolve();

/** `ReplicaManager.createProducePath` creates it. */
export class ProducePath {
  readonly #options: ProducePathOptions;
  readonly #stages: readonly AppendStage[];

  constructor(options: ProducePathOptions) {
    this.#options = options;
    this.#stages = createStages(options);
  }

  produce(request: ProduceRequest): PendingProduce {
    const nowMs = this.#options.clock.wallMs();
    const attempts: (AppendAttempt | Promise<AppendAttempt>)[] = [];
    let isWaiting = false;
    for (const entry of request.partitions) {
      const attempt = this.#start(request, entry, nowMs);
      isWaiting ||= attempt instanceof Promise;
      attempts.push(attempt);
    }
    if (!isWaiting) return this.#production(request, attempts as AppendAttempt[]);
    const production = Promise.all(attempts.map((each) => Promise.resolve(each))).then((done) =>
      this.#production(request, done),
    );
    return {
      outcomes: production.then(({ outcomes }) => outcomes),
      released: production.then(
        ({ released }) => released,
        () => undefined,
      ),
    };
  }

  #start(
    request: ProduceRequest,
    entry: ProducePartition,
    nowMs: TimestampMs,
  ): AppendAttempt | Promise<AppendAttempt> {
    const partition = this.#options.find(entry.address);
    if (isFailure(partition)) {
      this.#options.firstSequences.rejected(entry);
      return { ...entry.address, failure: partition };
    }
    const { leaderEpoch } = partition;
    const sent = { ok: true, bytes: entry.bytes, batches: [] } as const;
    const contains = { jobIds: false, schedules: false, transaction: false };
    const append = {
      request,
      entry,
      partition,
      leaderEpoch,
      nowMs,
      sent,
      contains,
      stored: sent,
      jobs: undefined,
    };
    const result = this.#pass(append, -1, undefined);
    return 'stage' in result ? this.#resume(append, result) : result;
  }

  /** Makes another pass after each wait. Nothing may come between the end of a wait and that pass, or a later request could overtake this one. */
  async #resume(append: PendingAppend, first: Wait): Promise<AppendAttempt> {
    let result: AppendAttempt | Wait = first;
    try {
      while ('stage' in result) {
        const outcome: unknown = await result.outcome;
        append.nowMs = this.#options.clock.wallMs();
        result = this.#pass(append, result.stage, outcome);
      }
      return result;
    } finally {
      append.jobs?.end();
    }
  }

  /** Runs the stages until one rejects the batches or waits, and otherwise appends. `waitedAt`: the stage that `outcome` is from, or -1. */
  #pass(append: PendingAppend, waitedAt: number, outcome: unknown): AppendAttempt | Wait {
    const stages = this.#stages;
    for (let at = 0; at < stages.length; at++) {
      const stage = stages[at]!;
      let result;
      if (typeof stage === 'function') result = stage(append);
      else if (at > waitedAt) result = stage.prepare(append);
      else result = stage.recheck(append, at === waitedAt ? outcome : undefined);
      if (result === undefined) continue;
      return result instanceof Promise ? { stage: at, outcome: result } : this.#reject(append, result);
    }
    return this.#append(append);
  }

  #reject({ entry, partition }: PendingAppend, failed: Failure): ProduceOutcome {
    this.#options.firstSequences.rejected(entry, partition);
    return outcomeOf(partition, failed);
  }

  #append(append: PendingAppend): AppendAttempt {
    const { request, entry, partition, sent, stored, jobs } = append;
    const { acks, trace, traffic, charge } = request;
    const { bytes, batches, shift, scheduledCount, scheduledBytes = 0 } = stored;
    const last = batches.at(-1);
    invariant(
      last !== undefined && last.at + last.sizeBytes === bytes.length,
      'all appended bytes belong to validated batches',
    );
    const startedMs = this.#options.clock.monotonicMs();
    const appended = partition.append(bytes, batches, { scheduledCount });
    if (!appended.ok) return this.#reject(append, appended);
    const attempt = { partition, appended, shift, acknowledged: acknowledgement(partition, appended, acks) };
    if (!appended.duplicate) {
      const addedBytes =
        Math.max(0, sent.bytes.length - entry.bytes.length) + Math.max(0, scheduledBytes - bytes.length);
      if (addedBytes > 0) charge?.(addedBytes);
      const records = appended.lastOffset - appended.baseOffset + 1;
      traffic?.appended(partition.topic, partition.index, bytes.length, records);
      this.#observe(attempt, acks, startedMs, trace);
    }
    if (jobs !== undefined) this.#reportDuplicates(attempt, jobs);
    return attempt;
  }

  /** Delays the acknowledgement until the dropped jobs are known. */
  #reportDuplicates(attempt: UnacknowledgedAppend, jobs: JobAdmission): void {
    const { partition, appended } = attempt;
    attempt.acknowledged = attempt.acknowledged.then(async (failed) => {
      const dropped = failed ?? (await jobs.dropped(partition, appended, this.#options.codecs));
      if (isFailure(dropped)) return dropped;
      if (dropped.length > 0) attempt.duplicateJobs = dropped;
      return undefined;
    });
  }

  #production(request: ProduceRequest, attempts: readonly AppendAttempt[]): PendingProduce {
    const writes: Promise<void>[] = [];
    for (const [at, attempt] of attempts.entries()) {
      if (!('appended' in attempt)) continue;
      // `acknowledged` reports a failed write to the producer.
      const reverted = (): void =>
        this.#options.firstSequences.rejected(request.partitions[at]!, attempt.partition);
      writes.push(attempt.appended.written.catch(reverted));
    }
    const released = writes.length <= 1 ? (writes[0] ?? NOTHING) : Promise.all(writes).then(() => undefined);
    return { outcomes: settle(this.#options.clock, request, attempts), released };
  }

  /** Failed and abandoned requests are not measured because their durations would be misleading. */
  #observe(
    { partition, appended, acknowledged }: UnacknowledgedAppend,
    acks: AcksLevel,
    startedMs: number,
    trace: ProduceRequest['trace'],
  ): void {
    const { clock, observer } = this.#options;
    if (observer === undefined && trace === undefined) return;
    const { topic, topicId, index } = partition;
    const staged = (stage: ProduceStage, durationMs: number): void => {
      observer?.staged(stage, durationMs);
      trace?.staged(stage, { topic, topicId, partition: index }, durationMs);
    };
    let writtenMs = startedMs;
    appended.written.then(
      () => {
        writtenMs = clock.monotonicMs();
        staged('append', writtenMs - startedMs);
      },
      () => undefined,
    );
    if (acks !== 'all') return;
    void acknowledged.then((failed) => {
      if (failed !== undefined) return;
      const nowMs = clock.monotonicMs();
      staged('replicate', nowMs - writtenMs);
      staged('high_watermark', nowMs - startedMs);
    });
  }
}
