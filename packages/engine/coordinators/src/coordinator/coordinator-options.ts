// What a coordinator needs from its broker, and its limits.

import type { Clock, Failure } from '@tidemark/core';
import type { EventLoopBudget } from '@tidemark/log';
import type { Codecs } from '@tidemark/record';
import type { Partition, LeadingReplica } from '@tidemark/replica';
import type { HeldState, StateMemory } from '../state/state-memory.ts';

export interface CoordinatorLimits {
  /** Maximum number of waiting requests per partition: parked requests and writes. */
  readonly maxWaitingRequests: number;
  /** Maximum number of written but uncommitted bytes per partition. */
  readonly maxUncommittedBytes: number;
  /** Approximate size of one read when a partition is loaded, in bytes. It is replayed in one turn. */
  readonly loadChunkBytes: number;
  /**
   * `group.coordinator.append.linger.ms`: maximum time to collect records for the next batch while a batch is
   * waiting for its commit.
   */
  readonly appendLingerMs: number;
  /** Delay between two attempts to read or to remove something, in ms. */
  readonly retryMs: number;
}

export interface CoordinatorOptions {
  readonly clock: Clock;
  /**
   * The clock of `ShardTime`. Default: `clock`. Shards that end the sessions of clients get the node's
   * `ListeningClock`.
   */
  readonly shardClock?: Clock | undefined;
  readonly codecs: Codecs;
  readonly limits: CoordinatorLimits;
  readonly memory: StateMemory;
  /**
   * How long a request waits for its records to be committed, and the setting that defines it, for errors.
   */
  readonly commitTimeout: { readonly ms: number; readonly setting: string };
  /** Called when a background task failed and will continue, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** Called with an unexpected exception, which indicates a bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export interface CoordinatedPartitionOptions extends CoordinatorOptions {
  readonly partition: Partition;
  readonly leading: LeadingReplica;
  readonly held: HeldState;
  /** Called when the state does not fit into memory. The partition must be ended, which drops the state. */
  readonly onNoRoom: (neededBytes: number) => void;
  /**
   * Limits the time for which all partitions of the coordinator handle deadlines and write in the background
   * in one turn.
   */
  readonly background: EventLoopBudget;
}

const MIB = 1024 * 1024;

export const defaultCoordinatorLimits: CoordinatorLimits = {
  maxWaitingRequests: 10_000,
  maxUncommittedBytes: 16 * MIB,
  loadChunkBytes: MIB / 16,
  appendLingerMs: 5,
  retryMs: 1_000,
};

/** Returns an error if the key, such as a group ID, is new and must not be created. */
export type KeyAdmission = (key: string, isNew: () => boolean) => Failure | undefined;
