// The leader's write path: runs the stages in `stages.ts`, appends, and waits for the acknowledgement that
// `acks` requires.
//
// Contract: batches are appended at the end of a pass through all stages in which none has waited, so every
// check holds in the turn of the append. Unless a preparation waits, that happens during the call and without
// a promise. A producer's requests are appended in call order.

import { invariant, isFailure, type Failure, type TimestampMs } from '@tidemark/core';
import type { Partition, SuccessfulAppend } from '../partition.ts';
import type { ReplicaObserver } from '../replica-observer.ts';
import type { PartitionAddress, ProduceRequest } from '../requests.ts';
import { awaitAcks, outcomeOf, receiptOf } from './acknowledgement.ts';
import { AppendTiming } from './append-timing.ts';
import { droppedRecords, type AppendStage, type PendingAppend } from './pending-append.ts';
import { findOriginals } from './preparations/check-record-ids.ts';
import { Production, type PendingProduce } from './production.ts';
import { findStoredPrefix } from './resent-batch.ts';
import { createStages, type StageOptions } from './stages.ts';
import { compressStored } from './topic-compression.ts';

export interface ProducePathOptions extends StageOptions {
  readonly find: (address: PartitionAddress) => Partition | Failure;
  readonly observer: ReplicaObserver | undefined;
}

interface Append extends PendingAppend {
  readonly production: Production;
  /** The position of `entry` in the request. */
  readonly at: number;
}

/** A pass that has stopped at a preparation. */
interface Wait {
  /** The index of the preparation among the stages. */
  readonly stage: number;
  readonly outcome: Promise<unknown>;
}

/** Handles produce requests. Create it with `ReplicaManager.createProducePath`. */
export class ProducePath {
  readonly #options: ProducePathOptions;
  readonly #stages: readonly AppendStage[];

  constructor(options: ProducePathOptions) {
    this.#options = options;
    this.#stages = createStages(options);
  }

  produce(request: ProduceRequest): PendingProduce {
    const nowMs = this.#options.clock.wallMs();
    const production = new Production(this.#options.clock, request);
    for (let at = 0; at < request.partitions.length; at++) this.#start(request, production, at, nowMs);
    return production;
  }

  #start(request: ProduceRequest, production: Production, at: number, nowMs: TimestampMs): void {
    const entry = request.partitions[at]!;
    const partition = this.#options.find(entry.address);
    if (isFailure(partition)) {
      this.#options.firstSequences.rejected(entry);
      production.rejected(at, { failure: partition, ...entry.address });
      return;
    }
    const { leaderEpoch } = partition;
    const sent = { ok: true, bytes: entry.bytes, batches: [] } as const;
    const contains = { jobIds: false, recordIds: false, schedules: false, transaction: false };
    const append = {
      request,
      production,
      at,
      entry,
      partition,
      leaderEpoch,
      nowMs,
      sent,
      contains,
      stored: sent,
      jobs: undefined,
      recordIds: undefined,
    };
    const wait = this.#pass(append, -1, undefined);
    if (wait !== undefined) void this.#resume(append, wait);
  }

  /**
   * Runs the stages again after each wait. There must be no further `await` between the end of a wait and
   * that pass, or a later request could overtake this one.
   */
  async #resume(append: Append, first: Wait): Promise<void> {
    try {
      for (let wait: Wait | undefined = first; wait !== undefined;) {
        const outcome: unknown = await wait.outcome;
        append.nowMs = this.#options.clock.wallMs();
        const startedMs = this.#options.clock.monotonicMs();
        wait = this.#pass(append, wait.stage, outcome);
        // The caller of `produce` can measure only the first pass.
        append.request.chargeTime?.(this.#options.clock.monotonicMs() - startedMs);
      }
    } catch (cause) {
      append.production.failed(cause);
      append.production.done();
    } finally {
      append.jobs?.end();
    }
  }

  /**
   * Runs the stages until one rejects the batches or waits, and otherwise appends. `waitedAt`: the stage that
   * `outcome` is from, or -1.
   */
  #pass(append: Append, waitedAt: number, outcome: unknown): Wait | undefined {
    const stages = this.#stages;
    for (let at = 0; at < stages.length; at++) {
      const stage = stages[at]!;
      let result;
      if (typeof stage === 'function') result = stage(append);
      else if (at > waitedAt) result = stage.prepare(append);
      else result = stage.recheck(append, at === waitedAt ? outcome : undefined);
      if (result === undefined) continue;
      if (result instanceof Promise) return { stage: at, outcome: result };
      this.#reject(append, result);
      return undefined;
    }
    this.#append(append);
    return undefined;
  }

  #reject(append: Append, failed: Failure): void {
    const { production, at, entry, partition } = append;
    this.#options.firstSequences.rejected(entry, partition);
    production.rejected(at, outcomeOf(partition, findStoredPrefix(append, failed) ?? failed));
  }

  #append(append: Append): void {
    const { request, entry, partition, sent, stored } = append;
    const { acks, trace, traffic, charge } = request;
    const { scheduledCount, scheduledBytes = 0 } = stored;
    const { bytes, batches } = compressStored(append, this.#options);
    const last = batches.at(-1);
    invariant(
      last !== undefined && last.at + last.sizeBytes === bytes.length,
      'all appended bytes belong to validated batches',
    );
    const timing = new AppendTiming(this.#options.clock, this.#options.observer, trace, partition);
    const appended = partition.append(bytes, batches, { scheduledCount, skipBuffer: acks === 'leader' });
    if (!appended.ok) {
      this.#reject(append, appended);
      return;
    }
    if (!appended.duplicate) {
      const addedBytes =
        Math.max(0, sent.bytes.length - entry.bytes.length) +
        Math.max(0, scheduledBytes - stored.bytes.length);
      if (addedBytes > 0) charge?.(addedBytes);
      const records = appended.lastOffset - appended.baseOffset + 1;
      traffic?.appended(partition.topic, partition.index, bytes.length, records);
    }
    this.#awaitAcks(append, appended, appended.duplicate ? undefined : timing);
  }

  #awaitAcks(append: Append, appended: SuccessfulAppend, timing: AppendTiming | undefined): void {
    const { production, at, partition, jobs } = append;
    const { acks } = append.request;
    const { shift = 0 } = append.stored;
    const originals = findOriginals(this.#options.recordIds, append);
    const settle = (dropped: readonly number[] | Failure, replacing?: readonly number[]): void =>
      production.settled(
        at,
        isFailure(dropped)
          ? outcomeOf(partition, dropped)
          : receiptOf(partition, appended, shift, droppedRecords(append, dropped), replacing, originals),
      );
    // Start cancelling the replaced jobs independently of the response. The batch can be committed even if
    // its request fails, and a retry of a stored batch has no claim that would cancel them.
    const replaced = jobs?.claim?.cancelReplaced?.(appended.lastOffset);
    production.appended(at, partition);
    awaitAcks(partition, appended, acks, {
      onWriteEnded: (isWritten) => {
        if (isWritten) timing?.written();
        else this.#options.firstSequences.rejected(append.entry, partition);
        production.done();
      },
      onSettled: (failed) => {
        if (failed === undefined && acks === 'all') timing?.committed();
        if (failed !== undefined || jobs === undefined || !appended.duplicate) {
          if (failed !== undefined || replaced === undefined) settle(failed ?? jobs?.duplicates ?? []);
          else
            replaced.then(
              (replacing) => settle(jobs!.duplicates, replacing),
              (cause: unknown) => production.failed(cause),
            );
          return;
        }
        // Read the log in a later microtask, because this callback runs while the partition is handling an
        // event.
        Promise.resolve()
          .then(() => jobs.droppedEarlier(partition, appended, this.#options.codecs))
          .then(settle, (cause: unknown) => production.failed(cause));
      },
    });
  }
}
