// Observes every replica of a simulated cluster and runs the checkers after each event. Pass it the observer
// events of each incarnation in order. It maintains the replica views, the history of all logs and the
// committed log.

import type { Offset, Term } from '@tidemark/core';
import type {
  Entry,
  LogPosition,
  RaftObserver,
  ReplicaKey,
  Role,
  SnapshotId,
  VoterSet,
} from '@tidemark/raft';
import type { Checker, CheckerState } from './checker.ts';
import { CommittedLog } from './committed-log.ts';
import { leaderAppendOnly } from './leader-append-only.ts';
import { LogHistory, formatLogLink, logPrefixAt } from './log-history.ts';
import { oneVotePerTerm } from './one-vote-per-term.ts';
import { electionSafety, leaderCommitSafety, leaderCompleteness } from './raft-leader-checks.ts';
import { ReplicaView } from './replica-view.ts';
import { stateMachineSafety } from './state-machine-safety.ts';
import type { ReportViolation } from './violations.ts';
import { voterChangeSafety } from './voter-change.ts';

export class ClusterChecks {
  readonly #report: ReportViolation;
  readonly #state: CheckerState;
  readonly #checkers: readonly Checker[];

  /** `voters`: the initial voters. */
  constructor(report: ReportViolation, voters: VoterSet) {
    this.#report = report;
    const history = new LogHistory(voters);
    this.#state = { report, history, committed: new CommittedLog(history.origin) };
    this.#checkers = [
      electionSafety(this.#state),
      leaderAppendOnly(this.#state),
      leaderCompleteness(this.#state),
      leaderCommitSafety(this.#state),
      voterChangeSafety(this.#state),
      stateMachineSafety(this.#state),
      oneVotePerTerm(this.#state),
    ];
  }

  /** The highest commit offset that any replica has known. */
  get committedOffset(): Offset {
    return this.#state.committed.tip.endOffset;
  }

  /** The voters of the newest committed set. */
  get committedVoters(): VoterSet | undefined {
    return this.#state.committed.tip.votersLink?.voters;
  }

  /**
   * Returns an observer for one incarnation of a replica. Events are ignored once `isAlive` returns false.
   */
  observe(key: ReplicaKey, incarnation: number, isAlive: () => boolean = () => true): RaftObserver {
    const view = new ReplicaView(key, incarnation, this.#state.history.origin);
    const watching = new ReplicaWatch(view, this.#state, this.#checkers);
    const guarded =
      <A extends readonly unknown[]>(handle: (...args: A) => void) =>
      (...args: A): void => {
        if (isAlive()) handle(...args);
      };
    return {
      started: guarded((end: LogPosition, commitOffset: Offset) => watching.started(end, commitOffset)),
      roleChanged: guarded((role: Role, term: Term) => watching.roleChanged(role, term)),
      appended: guarded((entries: readonly Entry[]) => watching.appended(entries)),
      truncated: guarded((endOffset: Offset) => watching.truncated(endOffset)),
      snapshotInstalled: guarded((snapshot: SnapshotId) => watching.snapshotInstalled(snapshot)),
      committed: guarded((endOffset: Offset) => watching.committed(endOffset)),
    };
  }

  /** A vote was sent, so others may rely on it. */
  voteSent(voter: ReplicaKey, term: Term, candidate: ReplicaKey): void {
    for (const checker of this.#checkers) checker.voteSent?.(voter, term, candidate);
  }

  /**
   * A linearizable read was served. `requestedAt` is the value of `committedOffset` when it was requested.
   */
  readCompleted(node: string, requestedAt: Offset, readOffset: Offset, imageOffset: number): void {
    if (readOffset < requestedAt) {
      this.#report(
        'linearizable-read',
        `${node} confirmed a read at ${readOffset}, but ${requestedAt} was committed when it was requested`,
      );
    } else if (imageOffset < this.#lastRecordBelow(readOffset)) {
      this.#report(
        'linearizable-read',
        `${node} returned a read at ${readOffset} from an image that ends at ${imageOffset}`,
      );
    }
  }

  /** Only data entries change the image. */
  #lastRecordBelow(offset: number): number {
    let link = this.#state.committed.at(offset);
    while (link !== undefined && link.kind !== 'data') link = link.previous;
    return link === undefined ? -1 : link.endOffset - 1;
  }
}

/** Updates the view of one replica and calls the checkers. */
class ReplicaWatch {
  readonly #view: ReplicaView;
  readonly #state: CheckerState;
  readonly #checkers: readonly Checker[];

  constructor(view: ReplicaView, state: CheckerState, checkers: readonly Checker[]) {
    this.#view = view;
    this.#state = state;
    this.#checkers = checkers;
  }

  started(end: LogPosition, commitOffset: Offset): void {
    const { report, history } = this.#state;
    const tip = history.find(end);
    if (tip === undefined) {
      report(
        'log-matching',
        `${this.#view.name} starts with a log up to ${end.term}:${end.endOffset}, which no node has ever had`,
      );
      return;
    }
    const committed = logPrefixAt(tip, commitOffset);
    if (committed === undefined) {
      report(
        'state-machine-safety',
        `${this.#view.name} starts with commit offset ${commitOffset}, which is not the end of an entry`,
      );
      return;
    }
    this.#view.restart(tip, committed);
    for (const checker of this.#checkers) checker.started?.(this.#view);
  }

  roleChanged(role: Role, term: Term): void {
    const view = this.#view;
    const before = view.role;
    view.role = role;
    view.term = term;
    if (role !== 'leader' || before === 'leader') return;
    for (const checker of this.#checkers) checker.elected?.(view);
  }

  appended(entries: readonly Entry[]): void {
    const view = this.#view;
    const { report, history } = this.#state;
    for (const entry of entries) {
      if (entry.baseOffset !== view.tip.endOffset) {
        report(
          'log-matching',
          `${view.name} appended at ${entry.baseOffset} to a log that ends at ${formatLogLink(view.tip)}`,
        );
        return;
      }
      const link = history.extend(view.tip, entry);
      if (link === undefined) {
        const other = history.find(entry)!;
        report(
          'log-matching',
          `${view.name} appended ${entry.term}:${entry.endOffset} after ${formatLogLink(view.tip)}, which differs from ${formatLogLink(other)}`,
        );
        return;
      }
      for (const checker of this.#checkers) checker.appending?.(view, link);
      view.push(link);
    }
  }

  truncated(endOffset: Offset): void {
    const view = this.#view;
    for (const checker of this.#checkers) checker.truncating?.(view, endOffset);
    if (!view.truncate(endOffset)) {
      this.#state.report(
        'state-machine-safety',
        `${view.name} truncated its log to ${endOffset}, which is below its commit offset or inside an entry`,
      );
    }
  }

  snapshotInstalled({ endOffset, term }: SnapshotId): void {
    const view = this.#view;
    for (const checker of this.#checkers) checker.truncating?.(view, endOffset);
    const link = this.#state.history.find({ endOffset, term });
    if (link === undefined) {
      this.#state.report(
        'log-matching',
        `${view.name} installed a snapshot of ${term}:${endOffset}, beyond the end of all logs`,
      );
      return;
    }
    const before = view.committed;
    view.restart(link, link);
    for (const checker of this.#checkers) checker.installed?.(view, before);
  }

  committed(endOffset: Offset): void {
    const view = this.#view;
    if (endOffset < view.committed.endOffset) {
      this.#state.report(
        'state-machine-safety',
        `${view.name} decreased its commit offset from ${view.committed.endOffset} to ${endOffset}`,
      );
      return;
    }
    for (let link = view.commitNext(endOffset); link !== undefined; link = view.commitNext(endOffset)) {
      for (const checker of this.#checkers) checker.committing?.(view, link);
    }
    for (const checker of this.#checkers) checker.committed?.(view);
    if (view.committed.endOffset !== endOffset) {
      this.#state.report(
        'state-machine-safety',
        `${view.name} committed up to ${endOffset}, which is not the end of an entry`,
      );
    }
  }
}
