// Starts all work that clients bring to a node. Raft, replication and the heartbeats between nodes never pass
// through it, so they wait for at most one short turn of the event loop.
//
// Contract: work starts only in the first `TURN_MS` of a turn. The rest waits, and owners take turns by the
// time that they use. A new call is refused if it would wait for too long. A node with time to spare delays
// nothing.

import type { Clock } from '@tidemark/core';
import { FairQueue } from './fair-queue.ts';
import { LoadHistory, type RecentLoad } from './load-history.ts';
import { PauseAllowance } from './pause-allowance.ts';

/**
 * For how long a turn of the event loop starts work. The whole turn is a few times longer, because it also
 * reads the sockets and finishes earlier work. A burst of calls should start in one turn, because their
 * records then share batches and syncs.
 */
export const TURN_MS = 25;
/**
 * Replaces `TURN_MS` while every turn runs out of time. A replicated write needs several turns, and a
 * transaction dozens, so long turns would then make them miss their deadlines.
 */
export const BUSY_TURN_MS = 10;
/** A node is busy after this many turns in a row have run out of time. */
const BUSY_TURNS = 3;

/**
 * Most of a write's cost comes after its start, with the disk, the replication and the response. A node that
 * started more writes in every turn would have all these stages in every turn, and on a slow machine the
 * dozen turns of a light client's write would then take a second. So if the rest of a full turn takes longer
 * than this, the node catches up: the owners with the longest queues start no new work in the next turn.
 */
export const CATCH_UP_MS = 20;
/** Long turns can have other causes, so at most this many turns in a row are spent on catching up. */
export const MAX_CATCH_UP_TURNS = 3;
/**
 * An event loop accepts one connection in each iteration, so a node also catches up while connections wait,
 * for this long in a row. The iterations become short only when the writes that have started are done.
 */
export const MAX_ACCEPTING_MS = 200;
/** Replaces `TURN_MS` in those turns, because many light owners could also keep the iterations long. */
export const ACCEPTING_TURN_MS = 2;
/** An owner with less new work in the queue is never left out of a turn. */
const MIN_PAUSED_QUEUE = 4;

/** A turn that goes on is reported at this interval. */
export const LONG_TURN_MS = 150;

/**
 * The kinds of work:
 *
 * - `urgent` work keeps or finishes what a client holds: acknowledgements, commits, heartbeats and renewals.
 * - `begun` work continues a call that this node or another one has accepted.
 * - `opening` work sets up a stream or a connection, which leads to much more work later.
 * - `new` work is everything else.
 */
export type Priority = 'urgent' | 'begun' | 'new' | 'opening';

/** A larger request is never urgent. It costs too much time to let it overtake others. */
export const MAX_URGENT_BYTES = 64 * 1024;

/**
 * Time is divided among the groups, within a group among the owners, then among an owner's priorities, and
 * last among its lanes. No priority is absolute, because then a flood of commits or a few busy readers would
 * lock out every new call. Begun and new work share a group, so that the begun work of a heavy owner does not
 * delay the new calls of a light one.
 */
const GROUPS = { urgent: 'urgent', begun: 'calls', new: 'calls', opening: 'opening' } as const;
/** Work for many owners at once, such as a round of deliveries, needs more than the share of one of them. */
const groupOf = (owner: string, priority: Priority) => (owner === '' ? 'shared' : GROUPS[priority]);
const QUANTUM_MS = { urgent: 1, calls: 1, shared: 1, opening: 1 / 8, begun: 4, new: 1 / 2 } as const;
const OWNER_QUANTUM_MS = 1;
/**
 * An owner that has been idle may use this much at once. On a slow machine, one call takes several quanta,
 * and a round takes a whole turn. A light owner would otherwise wait for several turns after each step.
 */
const OWNER_SAVED_MS = 8;
const LANE_QUANTUM_MS = 0.25;
/** For how long a lane that has got its turn may go on with further work, which it then owes. */
const RUN_MS = 2;
/** Work counts with at least this time, so that flows take turns even on a clock that stands still. */
const MIN_WORK_MS = 0.01;
/** This many responses take about as long as a turn. */
const RESPONSES_PER_TURN = 200;

/** A call is refused on arrival if the queue of its flow is older than this part of the call's timeout. */
const QUEUE_PART = 1 / 20;
/** The age of the queue at which calls with a long timeout, or with none, are refused. */
export const MAX_QUEUE_MS = 1_000;
/**
 * See `RefusableCall.blocksConnection`. This is long enough for a burst, and below the timeouts of most HTTP
 * clients, which do not send theirs.
 */
export const MAX_BLOCKED_MS = 3_000;
/**
 * Such a call is refused on arrival if its queue is older than the part `age` of the time for which it may
 * wait, and if it would wait for more than the part `wait`. That costs less than a refusal after the wait.
 */
const BLOCKED_PARTS = { age: 1 / 2, wait: 4 / 5 } as const;
/** A call that has waited for this part of its timeout is not started, because it would hardly finish. */
export const WAIT_PART = 1 / 2;
/** For how long a heavy owner's call may block its connection. */
const maxBlockedMs = (timeoutMs: number): number => Math.min(MAX_BLOCKED_MS, timeoutMs * WAIT_PART);
/** An owner with less waiting work is light. Its queue is old only if the whole node has been slow. */
const MIN_REFUSED_QUEUE = 16;
/**
 * With this much waiting work, an owner with more than an equal part of it is refused, however short the
 * wait.
 */
const MAX_WAITING = 4_096;

/** Whose work it is. Owners get equal shares of the time, and so do the lanes of one owner. */
export interface Flow {
  /** The principal, or the address of an anonymous client. It is empty if the work serves many owners. */
  readonly owner: string;
  /**
   * Identifies a connection or another source of work, by identity. Its work of one priority stays in order.
   */
  readonly lane: unknown;
}

/** Neither function may throw, and exactly one of them is called. */
export interface RefusableCall {
  /** The time until the caller's deadline, in ms. It is Infinity if there is none. */
  readonly timeoutMs: number;
  /**
   * True if the connection can bring no other call while this one waits. A wait then slows the client down at
   * no cost, whereas a refusal frees the connection for the next call. So such a call joins a much older
   * queue, and is refused after its own wait of `MAX_BLOCKED_MS`. That refusal must be cheap: it does not
   * count against the turn, because the expired calls at the head of the queue could use up every turn.
   */
  readonly blocksConnection?: boolean;
  start(waitedMs: number): void;
  refuse(): void;
}

export interface EventLoop {
  /**
   * Runs `callback` once the pending I/O is handled, like `setImmediate`. `isAccepting` is true if
   * connections may be waiting that should be accepted ahead of other work, and false by default.
   */
  nextTurn(callback: (isAccepting?: boolean) => void): void;
  /** Runs `callback` after all pending microtasks and those that they add, but before any other event. */
  afterMicrotasks(callback: () => void): void;
  /** Returns the CPU time that the process has used, in ms. By default, it never waits for the CPU. */
  cpuMs?(): number;
}

/** A simulated clock runs all microtasks between two timers. */
function timersOf(clock: Clock): EventLoop {
  const defer = (callback: () => void): void => void clock.setTimer(0, callback);
  return { nextTurn: defer, afterMicrotasks: defer };
}

interface Work {
  readonly owner: string;
  readonly priority: Priority;
  readonly sinceMs: number;
  /** How much work was waiting in its lane when it arrived. */
  readonly aheadCount: number;
  readonly start: (waitedMs: number) => void;
}

export class WorkScheduler {
  readonly #clock: Clock;
  readonly #loop: EventLoop;
  readonly #history = new LoadHistory();
  readonly #allowance = new PauseAllowance();
  /** The tree's levels are the group, the owner, the priority and the lane. */
  readonly #waiting = new FairQueue<Work>();
  readonly #waitingCounts: Record<Priority, number> = { urgent: 0, begun: 0, new: 0, opening: 0 };
  /** When the first work of this turn started. It is undefined if there was none. */
  #turnStartMs: number | undefined;
  /** It stays true while waiting work is started, because `#step` then requests the next turn itself. */
  #isTurnRequested = false;
  #isOutOfTime = false;
  /** When this turn counts as long. It is undefined until the first work of the turn arrives. */
  #longTurnAtMs: number | undefined;
  #onLongTurn: (() => void) | undefined;
  #responseCount = 0;
  /** How many turns in a row have run out of time before this one. */
  #fullTurns = 0;
  /** When the latest turn stopped starting work. */
  #stoppedMs = 0;
  /** How many turns in a row have caught up, including this one. */
  #catchUpTurns = 0;
  /** When the first of those turns began. */
  #catchUpSinceMs = 0;
  /** The queues that are left out of those turns. */
  #paused: readonly FairQueue<Work>[] = [];
  /** True if this turn makes way for connections. All work then waits, which shows whose queue is long. */
  #isAccepting = false;
  /** How many more pieces of waiting work this turn may start. Work that they add waits for the next turn. */
  #stepsLeft = 0;
  /** The lane whose work is running, which includes its microtasks. */
  #running: FairQueue<Work> | undefined;
  #runningOwner = '';
  #runningSinceMs = 0;
  #runningSinceCpuMs = 0;
  #runningWaitedMs = 0;
  #runningPrepaidMs = 0;
  /** True if the time of the running work does not count against the turn. */
  #extendsTurn = false;
  #refusedCount = 0;
  #startedCount = 0;
  #waitedMs = 0;

  /** The default of `loop` is for simulations. */
  constructor(clock: Clock, loop = timersOf(clock)) {
    this.#clock = clock;
    this.#loop = loop;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Counted since the start: the refused calls, the work that had to wait, and the sum of its waits. */
  get totals(): { readonly refusedCount: number; readonly startedCount: number; readonly waitedMs: number } {
    return { refusedCount: this.#refusedCount, startedCount: this.#startedCount, waitedMs: this.#waitedMs };
  }

  get recentLoad(): RecentLoad {
    return this.#history.recent(this.#clock.monotonicMs());
  }

  /**
   * Calls `listener` every `LONG_TURN_MS` while one turn goes on and work still arrives or ends. A process
   * that lacks CPU time can take a second for a turn, although it makes progress. The listener must not
   * throw.
   */
  onLongTurn(listener: () => void): void {
    this.#onLongTurn = listener;
  }

  /**
   * Returns true if work may start or continue now. Otherwise the caller must `enqueue` it. Long work is
   * divided like this:
   *
   * ```ts
   * if (!scheduler.mayStart(flow, 'begun')) await scheduler.later(flow);
   * ```
   */
  mayStart({ lane }: Flow, priority: Priority): boolean {
    const nowMs = this.#now();
    // Work that has just got its turn often has a next step at once, such as the request after the headers.
    const running = this.#running;
    const usedMs = nowMs - this.#runningSinceMs + this.#runningPrepaidMs;
    if (running !== undefined && running.key === lane && usedMs < RUN_MS) return true;
    return !this.#isAccepting && this.#waitingCounts[priority] === 0 && this.#hasTime(nowMs);
  }

  /**
   * Returns true if a finished call may send its response now. Otherwise it must wait with `later`. One
   * event, such as the commit of a batch, can finish thousands of calls. Their promises all settle before the
   * first response is sent, so this counts them instead of their time.
   */
  mayRespond(): boolean {
    return ++this.#responseCount <= RESPONSES_PER_TURN;
  }

  /**
   * Calls `start` when it is the turn of `flow`, but never during this call. `start` must not throw, and must
   * check itself whether the work is still wanted. The work is never refused, so the caller must limit it,
   * for example by not reading from the client meanwhile. `waitedMs` is the time for which the work has
   * already waited elsewhere.
   */
  enqueue({ owner, lane }: Flow, priority: Priority, start: (waitedMs: number) => void, waitedMs = 0): void {
    const group = groupOf(owner, priority);
    this.#waitingCounts[priority] += 1;
    const queue = this.#waiting
      .branch(group, QUANTUM_MS[group])
      .branch(owner, OWNER_QUANTUM_MS, OWNER_SAVED_MS)
      .branch(priority, QUANTUM_MS[priority])
      .branch(lane, LANE_QUANTUM_MS);
    queue.push({ owner, priority, sinceMs: this.#now() - waitedMs, aheadCount: queue.length, start });
    this.#requestTurn();
  }

  /** Resolves when `flow` may continue work that it has begun. Other events can run before that. */
  later(flow: Flow): Promise<void> {
    return new Promise((resolve) => this.enqueue(flow, 'begun', () => resolve()));
  }

  /**
   * Starts a call now or later, or refuses it. The owner's own queue decides that, so a light caller is
   * not refused because of a heavy one.
   */
  admit(flow: Flow, priority: Priority, call: RefusableCall): void {
    if (this.mayStart(flow, priority)) {
      call.start(0);
      return;
    }
    const { timeoutMs, blocksConnection = false } = call;
    const isHeavy = this.#heavyQueue(flow, priority) !== undefined;
    const maxWaitMs = blocksConnection && isHeavy ? maxBlockedMs(timeoutMs) : timeoutMs * WAIT_PART;
    if (isHeavy && this.isFull(flow, priority, call)) this.refuse(flow, call);
    else {
      this.enqueue(flow, priority, (waitedMs) => {
        if (waitedMs <= maxWaitMs) call.start(waitedMs);
        else {
          this.#extendsTurn = blocksConnection;
          this.refuse(flow, call);
        }
      });
    }
  }

  /** Returns true if the owner's queue is too long or too old for such a call, so that `admit` refuses it. */
  isFull(
    flow: Flow,
    priority: Priority,
    call: Pick<RefusableCall, 'blocksConnection' | 'timeoutMs'>,
  ): boolean {
    const own = this.#heavyQueue(flow, priority);
    if (own === undefined) return false;
    const group = this.#waiting.find(groupOf(flow.owner, priority))!;
    const lane = own.find(flow.lane);
    const oldest = lane?.first;
    // A lane without waiting work gets more room, but not without limit, because clients can make up lanes.
    const maxLength = ((oldest === undefined ? 2 : 1) * MAX_WAITING) / group.branchCount;
    if (this.#waiting.length >= MAX_WAITING && own.length >= maxLength) return true;
    if (lane === undefined || oldest === undefined) return false;
    const ageMs = this.#clock.monotonicMs() - oldest.sinceMs;
    if (call.blocksConnection !== true) return ageMs > Math.min(MAX_QUEUE_MS, call.timeoutMs * QUEUE_PART);
    const maxWaitMs = maxBlockedMs(call.timeoutMs);
    // The lane has started all work that was ahead of its oldest in that time, which gives its rate.
    const expectedMs = (ageMs * lane.length) / (oldest.aheadCount + 1);
    return ageMs > maxWaitMs * BLOCKED_PARTS.age && expectedMs > maxWaitMs * BLOCKED_PARTS.wait;
  }

  /**
   * Counts `ms` as used by the work that is running. This is for work that is cheap to start, and expensive
   * in later turns. Such work gains nothing from a burst, so `BUSY_TURN_MS` of it use up any turn.
   */
  prepay(ms: number): void {
    this.#hasTime(this.#clock.monotonicMs());
    this.#turnStartMs! -= (ms * this.#turnMs) / BUSY_TURN_MS;
    this.#runningPrepaidMs += ms;
  }

  /** Refuses a call, and counts that for the metrics and the health check. */
  refuse({ owner }: Flow, call: Pick<RefusableCall, 'refuse'>): void {
    this.#refusedCount += 1;
    this.#history.addRefusal(this.#clock.monotonicMs(), owner);
    call.refuse();
  }

  /** Returns the owner's waiting work of this priority, unless the owner is light. */
  #heavyQueue({ owner }: Flow, priority: Priority): FairQueue<Work> | undefined {
    const own = this.#waiting.find(groupOf(owner, priority))?.find(owner)?.find(priority);
    return own !== undefined && own.length >= MIN_REFUSED_QUEUE ? own : undefined;
  }

  get #turnMs(): number {
    if (this.#isAccepting) return ACCEPTING_TURN_MS;
    return this.#fullTurns < BUSY_TURNS ? TURN_MS : BUSY_TURN_MS;
  }

  /** Reads the clock, and reports a long turn. */
  #now(): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#longTurnAtMs === undefined) {
      this.#longTurnAtMs = nowMs + LONG_TURN_MS;
      this.#requestTurn();
    } else if (nowMs >= this.#longTurnAtMs) {
      this.#longTurnAtMs = nowMs + LONG_TURN_MS;
      this.#onLongTurn?.();
    }
    return nowMs;
  }

  #hasTime(nowMs: number): boolean {
    this.#turnStartMs ??= nowMs;
    this.#requestTurn();
    const isOutOfTime = nowMs - this.#turnStartMs >= this.#turnMs;
    if (isOutOfTime && !this.#isOutOfTime) this.#stoppedMs = nowMs;
    this.#isOutOfTime = isOutOfTime;
    return !isOutOfTime;
  }

  #requestTurn(): void {
    if (this.#isTurnRequested) return;
    this.#isTurnRequested = true;
    this.#loop.nextTurn(this.#beginTurn);
  }

  readonly #beginTurn = (isAccepting = false): void => {
    if (this.#catchUpTurns === 0) this.#fullTurns = this.#isOutOfTime ? this.#fullTurns + 1 : 0;
    this.#planCatchUp(isAccepting);
    this.#isOutOfTime = false;
    this.#responseCount = 0;
    this.#turnStartMs = undefined;
    this.#longTurnAtMs = undefined;
    this.#stepsLeft = this.#waiting.length;
    this.#isTurnRequested = this.#stepsLeft > 0;
    if (this.#stepsLeft > 0) this.#step();
    // Debts matter only while others wait. Clearing them also lets go of the lanes of closed connections.
    else this.#waiting.clear();
  };

  /** Decides whether this turn catches up. A turn that does so never waits, so the node loses no time. */
  #planCatchUp(isAccepting: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#catchUpTurns === 0) this.#catchUpSinceMs = nowMs;
    this.#isAccepting = isAccepting && nowMs - this.#catchUpSinceMs < MAX_ACCEPTING_MS;
    const isBehind = this.#fullTurns > 0 && nowMs - this.#stoppedMs > CATCH_UP_MS;
    if (this.#isAccepting) this.#pause([...this.#longestQueues(), ...this.#openingQueues()]);
    else if (!isBehind || this.#catchUpTurns >= MAX_CATCH_UP_TURNS) this.#pause([]);
    else if (this.#catchUpTurns === 0) this.#pause(this.#longestQueues());
    this.#catchUpTurns = this.#paused.length === 0 ? 0 : this.#catchUpTurns + 1;
  }

  /** Returns the new work of the owners that have at least an equal part of it. */
  #longestQueues(): readonly FairQueue<Work>[] {
    const owners = [...(this.#waiting.find(GROUPS.new)?.branches ?? [])];
    const queues = owners.flatMap((owner) => owner.find('new') ?? []);
    const minLength = Math.max(MIN_PAUSED_QUEUE, this.#waitingCounts.new / queues.length);
    return queues.filter(({ length }) => length >= minLength);
  }

  /** A flood of connections would otherwise get the time that the longest queues give up. */
  #openingQueues(): readonly FairQueue<Work>[] {
    const group = this.#waiting.find(GROUPS.opening);
    return group === undefined || group.length === 0 ? [] : [group];
  }

  #pause(queues: readonly FairQueue<Work>[]): void {
    for (const queue of this.#paused) queue.setPaused(false);
    for (const queue of queues) queue.setPaused(true);
    this.#paused = queues;
  }

  /** Charges the work that has run, with its microtasks, and starts the next. */
  readonly #step = (): void => {
    const nowMs = this.#now();
    const cpuMs = this.#loop.cpuMs?.() ?? nowMs;
    this.#finishRunning(nowMs, cpuMs);
    if (!this.#hasTime(nowMs) || this.#stepsLeft === 0 || this.#waiting.readyLength === 0) {
      this.#stoppedMs = nowMs;
      this.#loop.nextTurn(this.#beginTurn);
      return;
    }
    this.#stepsLeft -= 1;
    const lane = this.#waiting.next();
    const { owner, priority, sinceMs, start } = lane.shift();
    this.#waitingCounts[priority] -= 1;
    this.#runningOwner = owner;
    this.#running = lane;
    this.#runningSinceMs = nowMs;
    this.#runningSinceCpuMs = cpuMs;
    this.#runningPrepaidMs = 0;
    this.#runningWaitedMs = nowMs - sinceMs;
    start(this.#runningWaitedMs);
    this.#loop.afterMicrotasks(this.#step);
  };

  #finishRunning(nowMs: number, cpuMs: number): void {
    const lane = this.#running;
    if (lane === undefined) return;
    this.#running = undefined;
    if (this.#extendsTurn) this.#turnStartMs! += nowMs - this.#runningSinceMs;
    this.#extendsTurn = false;
    // The clock includes waits for the CPU, and the CPU time includes other threads. A lane that paid for a
    // wait of 100 ms would stand still until each other lane had used as much.
    const measuredMs = Math.min(nowMs - this.#runningSinceMs, cpuMs - this.#runningSinceCpuMs);
    const usedMs = Math.max(MIN_WORK_MS, measuredMs);
    lane.charge(this.#allowance.owedMs(this.#runningOwner, usedMs, nowMs) + this.#runningPrepaidMs);
    this.#startedCount += 1;
    this.#waitedMs += this.#runningWaitedMs;
    this.#history.addWork(nowMs, this.#runningOwner, this.#runningWaitedMs, usedMs + this.#runningPrepaidMs);
  }
}
