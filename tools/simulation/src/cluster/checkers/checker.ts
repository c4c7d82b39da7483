// A checker of one property. It is called for the events that it implements and reports violations. All
// checkers share the same views, so each one costs only a few comparisons per event.

import { type Offset, type Term } from '@tidemark/core';
import { type ReplicaKey } from '@tidemark/raft';
import { type CommittedLog } from './committed-log.ts';
import { type LogChainLink, type LogHistory } from './log-history.ts';
import { type ReplicaView } from './replica-view.ts';
import { type ReportViolation } from './violations.ts';

export interface CheckerState {
  readonly report: ReportViolation;
  readonly history: LogHistory;
  readonly committed: CommittedLog;
}

export interface Checker {
  /** The view contains the log recovered from disk. */
  started?(view: ReplicaView): void;
  /** The replica became leader. Its log does not contain its first entry as leader yet. */
  elected?(view: ReplicaView): void;
  /** The view's log does not contain the entry yet. */
  appending?(view: ReplicaView, link: LogChainLink): void;
  /** The view's log still contains the entries. Also called before a snapshot replaces the log. */
  truncating?(view: ReplicaView, endOffset: Offset): void;
  /** The view's log is now the snapshot. `committed` is the previous committed link. */
  installed?(view: ReplicaView, committed: LogChainLink): void;
  /** Called once per entry, in order. The view already treats the entry as committed. */
  committing?(view: ReplicaView, link: LogChainLink): void;
  /** Called once after the calls of `committing`, for everything up to the view's `committed`. */
  committed?(view: ReplicaView): void;
  voteSent?(voter: ReplicaKey, term: Term, candidate: ReplicaKey): void;
}
