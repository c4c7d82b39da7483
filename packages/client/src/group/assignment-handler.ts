// How a member of a group acquires and releases its partitions, with either group protocol.
import { Interrupted, unlessAborted } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { AssignedPartition } from './assignment.ts';

/** Manages the assigned partitions. */
export interface AssignmentHandler {
  owned(): readonly TopicPartition[];
  /**
   * Revokes partitions: stops delivery, waits until the application has released its records, commits, and
   * notifies the application. Rejects only if aborted before the notification; the partitions are then
   * unchanged.
   */
  revoke(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void>;
  /**
   * Drops all partitions without committing, because other members may already own them, and notifies the
   * application.
   */
  lose(reason: string): Promise<void>;
  /** Adds partitions, notifies the application, and starts delivery. */
  assign(added: readonly AssignedPartition[], generation: number): Promise<void>;
  /**
   * Like `revoke`, but does not wait for the application to release its records, because the consumer is
   * closing.
   */
  revokeOnClose(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void>;
  /** Resolves when the application has released all records. */
  whenReleased(signal: AbortSignal): Promise<void>;
  /** Resolves when the application requests more records. */
  whenHere(signal: AbortSignal): Promise<void>;
}

/**
 * Waits for `ended`, which settles when the member's background loops have stopped, and then revokes all
 * partitions. After `timeoutMs` this function resolves anyway; uncommitted records are then read again by the
 * next owner.
 */
export async function revokeAll(
  holder: AssignmentHandler,
  ended: Promise<unknown>,
  clock: Clock,
  timeoutMs: number,
): Promise<void> {
  const over = new AbortController();
  const timer = clock.setTimer(timeoutMs, () => over.abort(new Interrupted()));
  try {
    // A rebalance callback may still be running.
    await unlessAborted(ended, over.signal);
    const owned = holder.owned();
    if (owned.length > 0) await unlessAborted(holder.revokeOnClose(owned, over.signal), over.signal);
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
  } finally {
    timer.cancel();
  }
}
