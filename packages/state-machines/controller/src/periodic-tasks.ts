// Background work of the active controller: fences brokers with expired sessions, continues changes that were
// too large for one command, moves leaders away from impaired brokers, and periodically rebalances leaders. A
// pure function of the image, sessions and time. Reassignments and controlled shutdowns need no work here,
// since they are completed by the commands that make their completion possible.
//
// The caller submits the commands like any others, and calls again after each change and at `nextAtMs`.

import { brokerConfigWith, type BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { SessionsView } from './brokers/broker-sessions.ts';
import { IMPAIRMENT_CHECK_MS, impairmentChanges } from './brokers/impairments.ts';
import { handovers } from './commands/alter-impairments.ts';
import { imbalancedBrokers } from './commands/balance-leaders.ts';
import type { ControllerCommand } from './controller-command.ts';
import type { MetadataImage } from './image/metadata-image.ts';
import {
  hasUnreconciledPartitions,
  MAX_RECONCILED_PARTITIONS,
} from './partitions/partition-reconciliation.ts';
import { dueRepairs, type RepairState } from './repair/replica-repair.ts';

/** Passed from one call to the next while this controller is active. */
export interface PeriodicTaskState {
  /** When to check the leader balance next. Undefined before the first call. */
  readonly balanceAtMs: number | undefined;
  readonly unfinished?: UnfinishedBalancing | undefined;
  readonly repair?: RepairState;
}

/** A balancing that takes further steps, even if its brokers are within the percentage by now. */
interface UnfinishedBalancing {
  readonly brokers: readonly BrokerId[];
  /** The number of partitions that preferred these brokers but had another leader, before the last step. */
  readonly misplaced: number;
}

export const INITIAL_TASK_STATE: PeriodicTaskState = { balanceAtMs: undefined };

export interface DueTasks {
  readonly commands: readonly ControllerCommand[];
  /**
   * Latest time for the next call, even without changes. `nowMs` means as soon as the commands are processed.
   */
  readonly nextAtMs: number;
  readonly state: PeriodicTaskState;
}

/** Delay before the next leader balance check if one pass was not enough. */
const BALANCE_AGAIN_MS = 250;

/**
 * `nowMs` is monotonic. `config` is the controller's own. `image` should include uncommitted changes.
 * Otherwise, pending commands are issued again, which is harmless.
 */
export function dueTasks(
  image: MetadataImage,
  sessions: SessionsView,
  nowMs: number,
  config: BrokerConfig,
  state: PeriodicTaskState,
): DueTasks {
  const fencing = fencings(image, sessions, nowMs);
  const settling: readonly ControllerCommand[] = hasUnreconciledPartitions(image, config)
    ? [{ type: 'settlePartitions' }]
    : [];
  const verdicts = impairmentChanges({ image, sessions, nowMs, config });
  const handing: readonly ControllerCommand[] =
    handovers(image, config, 1).length > 0 ? [{ type: 'handOverLeaders' }] : [];
  const balance = balancing(image, nowMs, config, state);
  const urgent = [...fencing, ...settling, ...verdicts, ...handing, ...balance.commands];
  const repair = dueRepairs({ image, sessions, nowMs, config }, urgent.length > 0, state.repair);
  const next =
    settling.length > 0
      ? nowMs
      : Math.min(nextFencingMs(image, sessions, nowMs), balance.nextAtMs, nowMs + IMPAIRMENT_CHECK_MS);
  return {
    commands: [...urgent, ...repair.commands],
    nextAtMs: next,
    state: { balanceAtMs: balance.nextAtMs, unfinished: balance.unfinished, repair: repair.state },
  };
}

/**
 * A broker without a session was neither heard from by this controller nor registered when it became active.
 */
function fencings(image: MetadataImage, sessions: SessionsView, nowMs: number): readonly ControllerCommand[] {
  return image
    .brokers()
    .filter(({ id, fenced }) => !fenced && (sessions.deadlineMs(id) ?? -Infinity) <= nowMs)
    .map(({ id, epoch }) => ({ type: 'fenceBroker', brokerId: id, brokerEpoch: epoch }));
}

function nextFencingMs(image: MetadataImage, sessions: SessionsView, nowMs: number): number {
  const deadlines = image
    .brokers()
    .filter(({ fenced }) => !fenced)
    .map(({ id }) => sessions.deadlineMs(id) ?? Infinity);
  return Math.min(...deadlines.filter((deadlineMs) => deadlineMs > nowMs), Infinity);
}

function balancing(
  image: MetadataImage,
  nowMs: number,
  config: BrokerConfig,
  { balanceAtMs, unfinished }: PeriodicTaskState,
): Omit<DueTasks, 'state'> & Pick<PeriodicTaskState, 'unfinished'> {
  const now = brokerConfigWith(config, image.brokerConfigs(''), new Map());
  if (!now.get('auto.leader.rebalance.enable')) return { commands: [], nextAtMs: Infinity };
  const intervalMs = now.get('leader.imbalance.check.interval.seconds') * 1000;
  if (balanceAtMs === undefined || balanceAtMs === Infinity) {
    return { commands: [], nextAtMs: nowMs + intervalMs };
  }
  if (nowMs < balanceAtMs) return { commands: [], nextAtMs: balanceAtMs, unfinished };
  const brokers = unfinished?.brokers ?? imbalancedBrokers(image, now);
  const misplaced = brokers.reduce((sum, id) => sum + image.replicaCounts(id).preferredNotLeading, 0);
  // If the last step has moved nothing, the remaining replicas are not in sync and wait for the next check.
  if (misplaced === 0 || misplaced === unfinished?.misplaced)
    return { commands: [], nextAtMs: nowMs + intervalMs };
  const commands = [{ type: 'balanceLeaders', brokers }] as const;
  if (misplaced <= MAX_RECONCILED_PARTITIONS) return { commands, nextAtMs: nowMs + intervalMs };
  return {
    commands,
    nextAtMs: nowMs + Math.min(BALANCE_AGAIN_MS, intervalMs),
    unfinished: { brokers, misplaced },
  };
}
