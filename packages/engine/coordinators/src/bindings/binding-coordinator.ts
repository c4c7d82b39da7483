// Adds and removes the bindings of the groups that this broker coordinates. See docs/internals/routing.md.
//
// Contract: a change that has succeeded applies to every record that is sent afterwards, and to none that was
// acknowledged before the call. After an error, the same request can be repeated. The coordinator completes
// an interrupted removal by itself.

import { PeriodicTask } from '@tidemark/async';
import {
  bindingSizeBytes,
  checkBindingLimits,
  hasOnlyPlaceholder,
  missingBindings,
  type BoundGroup,
  type ControllerCommand,
  type StoredBinding,
  type TopicImage,
} from '@tidemark/controller';
import { failure, isFailure, type BrokerId, type Clock, type Failure } from '@tidemark/core';
import { bindingKey, exceededBindingLimit, type Binding } from '@tidemark/filter';
import type { GroupId } from '@tidemark/group';
import { waitForBrokersToApply, type MetadataNode } from '@tidemark/quorum';
import type { BindingPositions } from './binding-positions.ts';
import { groupProgress, type ProgressSource, readsOnlyIfBound } from './group-progress.ts';

export interface BindingCoordinatorOptions {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly metadata: MetadataNode;
  readonly groups: ProgressSource;
  readonly positions: Pick<BindingPositions, 'rangeOf'>;
  readonly onError: (cause: unknown, doing: string) => void;
}

export interface BindingChange {
  readonly operation: 'add' | 'remove';
  readonly groupId: string;
  readonly topic: string;
  /** Bindings that have passed `checkBindings`. */
  readonly bindings: readonly Binding[];
  /**
   * Identifies the request, so that retries are idempotent. It must not be empty, and must be the same in all
   * attempts.
   */
  readonly requestId: string;
}

interface Origin {
  readonly isClosed: boolean;
}

/** One group and topic, and the call that works on them. */
interface Scope extends BoundGroup {
  readonly topic: TopicImage;
  readonly origin: Origin;
}

type Entry = StoredBinding & { readonly id: string };

const CONTROLLER_TIMEOUT_MS = 5_000;
/** Approximate maximum size of one controller command. A larger change is split into several commands. */
const MAX_COMMAND_BYTES = 512 * 1024;
const END_INTERVAL_MS = 10_000;
const PRUNE_INTERVAL_MS = 120_000;
/**
 * Removed bindings are kept as long as their records exist, so that the group can seek back to these records.
 * Once they take more than this fraction of the group's binding limits, they are pruned as soon as the group
 * has read past them.
 */
const HISTORY_LIMIT_FACTOR = 1 / 10;

export class BindingCoordinator {
  readonly #options: BindingCoordinatorOptions;
  readonly #background = { isClosed: false };
  readonly #tasks: readonly PeriodicTask[];
  /**
   * The end positions (`until`) of the removed bindings that a pruning round has seen. A binding is pruned in
   * the next round at the earliest, so that a retry of its removal still finds the request ID.
   */
  readonly #seenEnded = new WeakSet<object>();

  constructor(options: BindingCoordinatorOptions) {
    this.#options = options;
    const every = (intervalMs: number, doing: string, run: (scope: Scope) => Promise<unknown>) =>
      new PeriodicTask(
        options.clock,
        intervalMs,
        () => this.#forEachCoordinated(run),
        (cause) => options.onError(cause, doing),
      );
    this.#tasks = [
      every(END_INTERVAL_MS, 'completing the removal of bindings', (scope) => this.#endRemoved(scope)),
      every(PRUNE_INTERVAL_MS, 'pruning removed bindings', (scope) => this.#prune(scope)),
    ];
  }

  /** Resolves with whether any attempt of the request has changed something. */
  async alter(change: BindingChange, origin: Origin): Promise<boolean | Failure> {
    const { groupId, requestId } = change;
    const unavailable = this.#checkCoordinator(groupId) ?? (await this.#catchUp());
    if (unavailable !== undefined) return unavailable;
    const topic = this.#options.metadata.image.topicByName(change.topic);
    if (topic === undefined)
      return failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${change.topic} does not exist: create it first`);
    const scope = { topicId: topic.id, groupId, topic, origin };
    const failed = await (change.operation === 'add'
      ? this.#add(scope, change)
      : this.#remove(scope, change));
    // Wait for the brokers even if this call has changed nothing. An earlier request may have made the same
    // change without waiting for them.
    const error = failed ?? (await waitForBrokersToApply(this.#options, origin));
    if (error !== undefined) return error;
    return (
      this.#entries(scope, ({ addedBy, removedBy }) => addedBy === requestId || removedBy === requestId)
        .length > 0
    );
  }

  async close(): Promise<void> {
    this.#background.isClosed = true;
    await Promise.all(this.#tasks.map((task) => task.close()));
  }

  async #add(scope: Scope, { bindings, requestId }: BindingChange): Promise<Failure | undefined> {
    const { groups, metadata, positions } = this.#options;
    const { topic, topicId, groupId } = scope;
    const stored = metadata.image.bindings(topicId)?.get(groupId);
    const missing = missingBindings(stored, bindings, requestId);
    if (missing.length === 0) return undefined;
    // Check the limits for the whole change here. The controller checks one command at a time, and could
    // accept only a part of a large change.
    const excess = checkBindingLimits(metadata.image, topic, groupId, missing);
    if (excess !== undefined) return excess;
    const mayHaveBacklog = stored === undefined && !readsOnlyIfBound(metadata.image, groupId, topic);
    const progress = mayHaveBacklog ? await groupProgress(groups, groupId as GroupId, topic) : undefined;
    if (isFailure(progress)) return progress;
    const range = await positions.rangeOf(topicId);
    if (isFailure(range)) return range;
    const fields = { topicId, groupId, requestId, from: range.end, isReading: progress?.isReading === true };
    return this.#submit(scope, missing, (part) => ({ type: 'addBindings', ...fields, bindings: part }));
  }

  async #remove(scope: Scope, { bindings, requestId }: BindingChange): Promise<Failure | undefined> {
    const keys = new Set(bindings.map(bindingKey));
    // A late copy of the request must not remove a binding that was added again.
    for (const done of this.#entries(scope, ({ removedBy }) => removedBy === requestId))
      keys.delete(bindingKey(done));
    const active = this.#entries(scope, (each) => each.removedBy === undefined && keys.has(bindingKey(each)));
    const failed = await this.#submit(scope, active, (part) => ({
      type: 'removeBindings',
      ...selection(scope, part),
      requestId,
    }));
    return failed ?? (await this.#catchUp()) ?? this.#endRemoved(scope);
  }

  /**
   * Completes the removal of bindings by storing the current end offsets of the topic as their end. The
   * partition leaders apply the removal before they report these offsets, so every record that they accepted
   * because of the bindings lies before that end.
   */
  async #endRemoved(scope: Scope): Promise<Failure | undefined> {
    const removed = this.#entries(
      scope,
      ({ removedBy, until }) => removedBy !== undefined && until === undefined,
    );
    if (removed.length === 0) return undefined;
    const range = await this.#options.positions.rangeOf(scope.topicId);
    if (isFailure(range)) return range;
    return this.#submit(scope, removed, (part) => ({
      type: 'endBindings',
      ...selection(scope, part),
      until: range.end,
    }));
  }

  async #prune(scope: Scope): Promise<void> {
    const { groups, metadata, positions } = this.#options;
    const { topic, topicId, groupId } = scope;
    const ended = this.#entries(scope, ({ until }) => until !== undefined);
    const old = ended.filter(({ until }) => this.#seenEnded.has(until!));
    for (const { until } of ended) this.#seenEnded.add(until!);
    const prune = (entries: readonly Entry[]) =>
      this.#submit(scope, entries, (part) => ({ type: 'pruneBindings', ...selection(scope, part) }));
    if (old.length === 0) return;
    if (metadata.image.bindings(topicId)?.get(groupId)?.size === 1) {
      const described = groups.describe(groupId as GroupId);
      const isGone = !described.ok && described.error === 'GROUP_ID_NOT_FOUND';
      if (isGone && hasOnlyPlaceholder(metadata.image, topicId, groupId)) await prune(old);
      return;
    }
    const isHistoryFull = exceededBindingLimit(ended, HISTORY_LIMIT_FACTOR) !== undefined;
    const progress = isHistoryFull ? await groupProgress(groups, groupId as GroupId, topic) : undefined;
    const range = await positions.rangeOf(topicId);
    if (isFailure(progress) || isFailure(range)) return;
    const neededFrom = range.logStartOffsets.map((offset, index) =>
      Math.max(offset, progress?.offsets.get(index) ?? 0),
    );
    await prune(old.filter((binding) => !hasRecordsFrom(binding, neededFrom)));
  }

  /**
   * Calls `run` for each bound topic of each group that this broker coordinates. Failures that `run` returns
   * are ignored, because the next periodic round tries again.
   */
  async #forEachCoordinated(run: (scope: Scope) => Promise<unknown>): Promise<void> {
    const { image } = this.#options.metadata;
    const origin = this.#background;
    for (const groupId of image.boundGroups()) {
      if (this.#checkCoordinator(groupId) !== undefined) continue;
      for (const topic of image.boundTopics(groupId)) {
        if (!origin.isClosed) await run({ topicId: topic.id, groupId, topic, origin });
      }
    }
  }

  #entries(
    { topicId, groupId }: BoundGroup,
    isWanted: (binding: StoredBinding) => boolean,
  ): readonly Entry[] {
    const entries = this.#options.metadata.image.bindings(topicId)?.get(groupId)?.entries() ?? [];
    return [...entries]
      .filter(([, binding]) => isWanted(binding))
      .map(([id, binding]) => ({ ...binding, id }));
  }

  async #submit<B extends Binding>(
    { groupId, topic, origin }: Scope,
    bindings: readonly B[],
    commandFor: (part: readonly B[]) => ControllerCommand,
  ): Promise<Failure | undefined> {
    for (let start = 0, end = 0; start < bindings.length; start = end) {
      for (let bytes = 0; bytes < MAX_COMMAND_BYTES && end < bindings.length; end++)
        bytes += bindingSizeBytes(groupId, bindings[end]!, topic.partitions.length);
      // Stop once the client's call has ended. The client may have retried and made further changes since,
      // which a late command could undo.
      if (origin.isClosed) return failure('REQUEST_TIMED_OUT', 'the call has ended');
      const response = await this.#options.metadata.submit(
        commandFor(bindings.slice(start, end)),
        CONTROLLER_TIMEOUT_MS,
        origin,
      );
      if (isFailure(response)) return response;
    }
    return undefined;
  }

  #checkCoordinator(groupId: string): Failure | undefined {
    const found = this.#options.groups.fetchOffsets(groupId as GroupId, []);
    return found.ok || found.error === 'GROUP_ID_NOT_FOUND' ? undefined : found;
  }

  async #catchUp(): Promise<Failure | undefined> {
    const current = await this.#options.metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
    return isFailure(current) ? current : undefined;
  }
}

const selection = ({ topicId, groupId }: BoundGroup, entries: readonly Entry[]) => ({
  topicId,
  groupId,
  ids: entries.map(({ id }) => id),
});

/** Whether an ended binding may apply to a record at or after these offsets. */
function hasRecordsFrom({ from, until }: StoredBinding, offsets: readonly number[]): boolean {
  return until!.offsets.some((endOffset, index) => {
    const isEmpty =
      from?.offsets[index] === endOffset && from.leaderEpochs[index] === until!.leaderEpochs[index];
    return !isEmpty && endOffset > (offsets[index] ?? 0);
  });
}
