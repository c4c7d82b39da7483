// Commits offsets in call order with one request at a time, so that an older offset never replaces a newer
// one. Commits that wait for the current request are merged and keep the last offset of each partition.
// Committing after each record thus costs one request per round trip. Each attempt uses the member's current
// identity. It only includes partitions that the member has owned since the call, because others may have
// read further in the meantime.
import { retryOnThrow } from '@tidemark/async';
import { TidemarkError, type Clock, type ErrorName } from '@tidemark/core';
import { errorFromDetail, groupService, transactionService } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { GroupSettings } from '../settings/consumer-settings.ts';
import { topicPartitionKey } from './assignment.ts';
import type { CoordinatorCalls } from './coordinator-calls.ts';
import type { MemberIdentity } from './member-identity.ts';

export interface OffsetToCommit extends TopicPartition {
  /** Offset of the next record to read, i.e. the last processed offset plus one. */
  readonly offset: number;
  /** Leader epoch of the last processed record. Absent or -1 if unknown. */
  readonly leaderEpoch?: number | undefined;
  /** Free text for people and tools, up to the brokers' `offset.metadata.max.bytes`. */
  readonly metadata?: string | undefined;
  /** The topic whose records were processed. Default: the topic that the consumer reads now. @internal */
  readonly sourceTopicId?: string | undefined;
}

export function toWireOffset({ topic, partition, offset, leaderEpoch = -1, metadata = '' }: OffsetToCommit) {
  return { topic, partition, offset, ...(leaderEpoch < 0 ? {} : { leaderEpoch }), metadata };
}

/**
 * Some or all offsets were not committed. `cause` is the coordinator's error, `offsets` the affected offsets.
 *
 * @example
 * if (error instanceof CommitFailed) console.warn('records may be delivered again:', error.offsets);
 */
export class CommitFailed extends TidemarkError {
  readonly offsets: readonly OffsetToCommit[];

  constructor(offsets: readonly OffsetToCommit[], cause: TidemarkError) {
    const names = offsets.map((each) => `${topicPartitionKey(each)}@${each.offset}`);
    const shown = names.length > 5 ? [...names.slice(0, 5), `${names.length - 5} more`] : names;
    super(cause.error, `the commit of ${shown.join(', ')} failed: ${cause.detail}`, { cause });
    this.offsets = offsets;
  }
}

/** The member or consumer that commits offsets. */
export interface Committer {
  readonly identity: MemberIdentity;
  /** False for a consumer with manually assigned partitions, which commits without being a member. */
  readonly isMember: boolean;
  readonly isInRound: boolean;
  /** The member is leaving and will not join another generation. */
  readonly isClosing: boolean;
  /**
   * Returns a token for the current assignment of the partition, or undefined if it is not assigned. The
   * token is a different object after the partition was revoked and assigned again.
   */
  ownershipEpoch(at: TopicPartition): object | undefined;
  /**
   * Id of the topic that the consumer reads; empty if unknown. The coordinator rejects offsets of a deleted
   * topic.
   */
  topicId(at: TopicPartition): string;
  onRejected(error: TidemarkError, identity: MemberIdentity): void;
}

export interface OffsetCommitsOptions {
  readonly settings: Pick<GroupSettings, 'apiTimeoutMs' | 'groupId' | 'instanceId' | 'retryBackoff'>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly calls: CoordinatorCalls;
  readonly committer: Committer;
  readonly onCommitted: (offsets: readonly OffsetToCommit[]) => void;
}

export interface CommitOptions {
  /** Total timeout including retries, in ms. Default: `default.api.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** An offset to commit, with the assignment and topic under which it was read. */
interface Due {
  readonly offset: OffsetToCommit;
  readonly ownershipEpoch: object | undefined;
  readonly topicId: string;
}

interface KnownOffset {
  readonly offset: number;
  readonly topicId: string;
}

interface PendingRequest {
  readonly due: readonly Due[];
  /** The offsets are committed with the producer's transaction. */
  readonly producer: TransactionalProducer | undefined;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Errors of a transactional commit that concern the producer. They say nothing about the group member. */
const PRODUCER_ERRORS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'TRANSACTION_ABORTABLE',
]);

type Commit = Pick<PendingRequest, 'deadlineMs' | 'due' | 'producer' | 'signal'>;

/** Maximum number of partitions in a merged request, far below the coordinator's limit. */
const MAX_TOGETHER = 1_000;
/**
 * How long a closing member waits for a rebalance to complete before it abandons a commit. The members that
 * should complete it may be closing too. Uncommitted records are read again.
 */
const CLOSING_MS = 1_000;

export class OffsetCommits {
  readonly #options: OffsetCommitsOptions;
  readonly #last = new Map<string, KnownOffset>();
  #waiting: PendingRequest[] = [];
  #isWorking = false;
  /** Settles with the most recent commit. */
  #latest: Promise<unknown> = Promise.resolve();

  constructor(options: OffsetCommitsOptions) {
    this.#options = options;
  }

  /** The last offset that this consumer committed or fetched for the topic; undefined if unknown. */
  last(at: TopicPartition, topicId = ''): number | undefined {
    const known = this.#last.get(topicPartitionKey(at));
    const isOther =
      known !== undefined && known.topicId !== '' && topicId !== '' && known.topicId !== topicId;
    return isOther ? undefined : known?.offset;
  }

  learn(at: TopicPartition, offset: number, topicId = ''): void {
    this.#last.set(topicPartitionKey(at), { offset, topicId });
  }

  /**
   * Forgets the partition's last known offset, for example because another member may commit to it from now
   * on.
   */
  forget(at: TopicPartition): void {
    this.#last.delete(topicPartitionKey(at));
  }

  /** Resolves when all commits requested so far have succeeded or failed. */
  async settled(): Promise<void> {
    await this.#latest;
  }

  /** Commits offsets, or adds them to the transaction of `producer`. Rejects with `CommitFailed`. */
  commit(
    offsets: readonly OffsetToCommit[],
    options: CommitOptions = {},
    producer?: TransactionalProducer,
  ): Promise<void> {
    const { clock, settings, committer } = this.#options;
    const due = offsets.map((offset) => ({
      offset,
      ownershipEpoch: committer.ownershipEpoch(offset),
      topicId: offset.sourceTopicId ?? committer.topicId(offset),
    }));
    const deadlineMs = clock.monotonicMs() + (options.timeoutMs ?? settings.apiTimeoutMs);
    const { signal } = options;
    const done = new Promise<void>((resolve, reject) => {
      this.#waiting.push({ due, producer, deadlineMs, signal, resolve, reject });
    });
    this.#latest = done.catch(() => undefined);
    if (!this.#isWorking) void this.#work();
    return done;
  }

  /** Sends the queued commits, one request at a time, until the queue is empty. Never rejects. */
  async #work(): Promise<void> {
    this.#isWorking = true;
    // Include commits that are requested in the same tick.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const together = this.#take();
      // If the merged request fails, commit each one separately, so that only the invalid ones fail.
      if (together.length > 1 && (await this.#commitTogether(together))) continue;
      for (const requested of together)
        await this.#commit(requested).then(requested.resolve, requested.reject);
    }
    this.#isWorking = false;
  }

  /** Takes the next commit and all others that can share its request. */
  #take(): readonly PendingRequest[] {
    let count = 0;
    let partitions = 0;
    for (const { due, signal, producer } of this.#waiting) {
      partitions += due.length;
      // A commit with an abort signal or in a transaction is sent alone.
      const isAlone = signal !== undefined || producer !== undefined;
      if (count > 0 && (isAlone || partitions > MAX_TOGETHER)) break;
      count += 1;
      if (isAlone) break;
    }
    return this.#waiting.splice(0, count);
  }

  async #commitTogether(together: readonly PendingRequest[]): Promise<boolean> {
    const last = new Map<string, Due>();
    for (const { due } of together) for (const each of due) last.set(topicPartitionKey(each.offset), each);
    const deadlineMs = Math.min(...together.map((each) => each.deadlineMs));
    try {
      await this.#commit({ due: [...last.values()], deadlineMs, signal: undefined, producer: undefined });
    } catch (error) {
      if (error instanceof CommitFailed) return false;
      for (const { reject } of together) reject(error);
      return true;
    }
    for (const { resolve } of together) resolve();
    return true;
  }

  async #commit(requested: Commit): Promise<void> {
    const { due, deadlineMs, signal, producer } = requested;
    if (due.length === 0) return;
    const offsets = due.map(({ offset }) => offset);
    const { clock, random, settings, committer, onCommitted } = this.#options;
    const beganMs = clock.monotonicMs();
    let rebalancing: CommitFailed | undefined;
    const policy = {
      ...settings.retryBackoff,
      random,
      signal,
      isRetriable: (error: unknown) => error === rebalancing,
      deadlineMs: () => (committer.isClosing ? Math.min(deadlineMs, beganMs + CLOSING_MS) : deadlineMs),
    };
    await retryOnThrow(clock, policy, async () => {
      const error = await this.#attempt(requested);
      if (error === undefined) {
        for (const { offset, ownershipEpoch, topicId } of due) {
          // The offset is outdated if the partition was reassigned in the meantime.
          if (committer.ownershipEpoch(offset) === ownershipEpoch) this.learn(offset, offset.offset, topicId);
        }
        if (producer === undefined) onCommitted(offsets);
        return;
      }
      // A rebalance is in progress or has just finished. The member can commit its remaining partitions under
      // the new generation.
      const isBetween =
        error.error === 'REBALANCE_IN_PROGRESS' ||
        error.error === 'STALE_MEMBER_EPOCH' ||
        (error.error === 'ILLEGAL_GENERATION' && committer.isInRound);
      const failed = new CommitFailed(offsets, error);
      if (isBetween) rebalancing = failed;
      throw failed;
    });
  }

  async #attempt({ due, deadlineMs, signal, producer }: Commit): Promise<TidemarkError | undefined> {
    const { settings, calls, committer } = this.#options;
    const offsets = due.map(({ offset }) => offset);
    let identity = committer.identity;
    const request = () => {
      identity = committer.identity;
      this.#checkOwned(due, identity);
      return {
        groupId: settings.groupId,
        generationId: identity.generation,
        memberId: identity.memberId,
        groupInstanceId: committer.isMember ? (settings.instanceId ?? '') : '',
        offsets: due.map(({ offset, topicId }) => ({ ...toWireOffset(offset), topicId })),
      };
    };
    let response;
    try {
      response =
        producer === undefined
          ? await calls.call(groupService.CommitOffsets, request, { deadlineMs, signal })
          : await calls.call(
              transactionService.TxnOffsetCommit,
              () => ({ ...request(), ...producer, transactionVersion: 2 }),
              { deadlineMs, signal },
            );
    } catch (error) {
      if (error instanceof TidemarkError && !(error instanceof CommitFailed))
        throw new CommitFailed(offsets, error);
      throw error;
    }
    const error = errorFromDetail(response.error);
    if (error !== undefined) {
      if (identity !== committer.identity && error.error === 'ILLEGAL_GENERATION') {
        return new TidemarkError('REBALANCE_IN_PROGRESS', error.detail, { cause: error });
      }
      if (!committer.isInRound && !PRODUCER_ERRORS.has(error.error)) committer.onRejected(error, identity);
      return error;
    }
    const failed = response.results
      .map(({ error: detail }, at) => ({ error: errorFromDetail(detail), offset: offsets[at]! }))
      .filter((each) => each.error !== undefined);
    const [first] = failed;
    if (first?.error === undefined) return undefined;
    throw new CommitFailed(
      failed.map(({ offset }) => offset),
      first.error,
    );
  }

  #checkOwned(due: readonly Due[], identity: MemberIdentity): void {
    const { committer, settings } = this.#options;
    if (!committer.isMember) return;
    const offsets = due.map(({ offset }) => offset);
    if (identity.generation < 0) {
      const text = `the consumer is currently not a member of ${settings.groupId}: its partitions may be assigned to other members`;
      throw new CommitFailed(offsets, new TidemarkError('UNKNOWN_MEMBER_ID', text));
    }
    const foreign = due
      .filter(
        ({ offset, ownershipEpoch }) =>
          ownershipEpoch === undefined || ownershipEpoch !== committer.ownershipEpoch(offset),
      )
      .map(({ offset }) => offset);
    if (foreign.length === 0) return;
    const text = `${foreign.map(topicPartitionKey).join(', ')} is not assigned to the consumer in generation ${identity.generation}, or was assigned again`;
    throw new CommitFailed(offsets, new TidemarkError('ILLEGAL_GENERATION', text));
  }
}
