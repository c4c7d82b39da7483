// Withdraws a node whose disk hangs: it relinquishes its partitions and the controller role until the disk
// works again. Contract: a node withdraws only if other nodes with working disks can take over, so a single
// node and a cluster whose disks are all slow carry on. A wrong decision moves leaders but loses no data,
// because epochs and terms fence the node as usual. A broker whose space is exhausted *yields* under the
// same condition: it asks to be fenced, but keeps its clients.

import { isWitness, NO_LEADER, type MetadataImage } from '@tidemark/controller';
import type { BrokerId, Clock, NodeId } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';
import { majorityOf } from '@tidemark/raft';
import { DiskReports } from './disk-reports.ts';
import type { DiskWatchdog } from './disk-watchdog.ts';

export interface DiskFailoverOptions {
  readonly clock: Clock;
  readonly watchdog: DiskWatchdog;
  readonly metadata: Pick<
    MetadataNode,
    'self' | 'image' | 'quorum' | 'peerRequests' | 'diskHangs' | 'brokerWithdrew'
  >;
  /** See `DiskState.isExhausted`. */
  readonly isExhausted: () => boolean;
  /** Called when the broker begins or ceases to yield. */
  readonly onYield: (isYielding: boolean) => void;
  /** Called when `isWithdrawn` has changed. */
  readonly onChange: () => void;
}

/**
 * Another node's disk counts as working only if its stalls are shorter than the local stall by this factor.
 * The margin is needed because nodes whose disks slow down together notice it at slightly different times.
 */
const WORKING_FACTOR = 3;
/**
 * How long a report about a disk stays valid. Constants that end in `_TIMEOUTS` are multiples of
 * `disk.hang.timeout.ms`.
 */
const REPORT_VALID_TIMEOUTS = 0.5;
/**
 * Initial hold time: a withdrawn node rejoins once its disk has not hung for this long. The hold time doubles
 * if the disk hangs again soon, so that leadership does not flap.
 */
const FIRST_HOLD_TIMEOUTS = 0.4;
const MAX_HOLD_TIMEOUTS = 12;
/** The validity of reports on a node that does not watch its own disk, in ms. */
const UNWATCHED_VALID_MS = 2_500;

export class DiskFailover {
  readonly #options: DiskFailoverOptions;
  readonly #self: NodeId;
  readonly #reports: DiskReports;
  readonly #unsubscribe: () => void;
  #withdrawnUntilMs = -Infinity;
  #lastHangMs = -Infinity;
  #holdMs = 0;
  #isYielding = false;
  /** The result of `isOnlyLeader` for one image, because it scans all partitions. */
  #checked: { readonly image: MetadataImage; readonly isNeeded: boolean } | undefined;
  #isClosed = false;

  constructor(options: DiskFailoverOptions) {
    this.#options = options;
    const { clock, watchdog, metadata } = options;
    this.#self = metadata.self.nodeId;
    const validMs = watchdog.timeoutMs * REPORT_VALID_TIMEOUTS || UNWATCHED_VALID_MS;
    this.#reports = new DiskReports({
      clock,
      requests: metadata.peerRequests,
      validMs,
      ownState: () => ({
        stallMs: watchdog.recentStallMs,
        isWithdrawn: this.isWithdrawn,
        isYielding: this.#isYielding,
        isExhausted: options.isExhausted(),
      }),
      // Treat the report as the sender's request to be fenced. The sender's heartbeat may not reach this
      // controller, because a node learns of a new controller only after persisting the new term, which needs
      // a working disk.
      onReport: (from, { isWithdrawn, isYielding }) => {
        if (isWithdrawn || isYielding) metadata.brokerWithdrew(from as number as BrokerId, validMs);
      },
      onResponse: () => {
        this.#withdrawIfReplaceable();
        this.#yieldIfReplaceable();
      },
    });
    this.#unsubscribe = watchdog.onTick(() => this.#tick());
  }

  get wantsFence(): boolean {
    return this.isWithdrawn || this.#isYielding;
  }

  get isWithdrawn(): boolean {
    return this.#withdrawnUntilMs === Infinity;
  }

  /**
   * When the last withdrawal ended, by the monotonic clock in ms. Infinity while it lasts, -Infinity if there
   * was none.
   */
  get withdrawnUntilMs(): number {
    return this.#withdrawnUntilMs;
  }

  /**
   * The nodes, possibly including this one, whose disk hangs or that are still withdrawn. The list is
   * complete only on voters.
   */
  get hangingNodes(): readonly NodeId[] {
    const { hang, timeoutMs } = this.#options.watchdog;
    const own = this.isWithdrawn || hang !== undefined ? [this.#self] : [];
    const others = this.#reports.reporters(
      ({ isWithdrawn, stallMs }) => isWithdrawn || (stallMs > 0 && stallMs >= timeoutMs),
    );
    return [...own, ...others].sort((a, b) => a - b);
  }

  /** Call this regularly while space is short, because a watchdog that is disabled has no ticks. */
  compareSpace(): void {
    this.#yieldIfReplaceable();
    if (this.#options.isExhausted()) this.#report();
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
  }

  #tick(): void {
    const { clock, watchdog, onChange } = this.#options;
    const nowMs = clock.monotonicMs();
    if (watchdog.isSuspect) this.#lastHangMs = nowMs;
    else if (!this.isWithdrawn) {
      this.compareSpace();
      return;
    }
    // Rejoin after the hold time, but not while an operation is stalled, because that stall may turn into
    // another hang.
    if (nowMs - this.#lastHangMs >= this.#holdMs && watchdog.stalledMs === 0) {
      this.#withdrawnUntilMs = nowMs;
      onChange();
    } else this.#announce();
  }

  #announce(): void {
    this.#options.metadata.diskHangs(this.isWithdrawn ? this.#successor() : undefined);
    this.#report();
  }

  #report(): void {
    this.#reports.report(new Set([...this.#otherVoters(), ...this.#witnesses()]));
  }

  #withdrawIfReplaceable(): void {
    const { clock, watchdog, onChange } = this.#options;
    if (this.#isClosed || this.isWithdrawn || !watchdog.isSuspect || !this.#isReplaceable()) return;
    const maxHoldMs = watchdog.timeoutMs * MAX_HOLD_TIMEOUTS;
    const isRepeated = clock.monotonicMs() - this.#withdrawnUntilMs < maxHoldMs;
    this.#holdMs = isRepeated
      ? Math.min(this.#holdMs * 2, maxHoldMs)
      : watchdog.timeoutMs * FIRST_HOLD_TIMEOUTS;
    this.#withdrawnUntilMs = Infinity;
    onChange();
    this.#announce();
  }

  #yieldIfReplaceable(): void {
    const { isExhausted, onYield } = this.#options;
    const isYielding = isExhausted() && this.#isReplaceable() && this.#canOthersLead();
    if (this.#isClosed || isYielding === this.#isYielding) return;
    this.#isYielding = isYielding;
    onYield(isYielding);
    this.#report();
  }

  /** A full disk can still be read, so its broker never leaves a partition without a leader. */
  #canOthersLead(): boolean {
    const { image } = this.#options.metadata;
    const self = image.broker(this.#self);
    if (self === undefined) return false;
    if (this.#checked?.image !== image) this.#checked = { image, isNeeded: isOnlyLeader(self.id, image) };
    return !this.#checked.isNeeded && this.#witnesses().some((node) => this.#hasWorkingDisk(node));
  }

  #isReplaceable(): boolean {
    const { image, quorum } = this.#options.metadata;
    const isVoter = quorum.voters.some(({ nodeId }) => nodeId === this.#self);
    if (isVoter && !this.#hasWorkingMajority()) return false;
    // The active controller withdraws even if no other broker can take over its partitions, because the whole
    // cluster depends on it.
    if (quorum.role === 'leader' || image.broker(this.#self) === undefined) return true;
    return this.#witnesses().some((node) => this.#hasWorkingDisk(node));
  }

  /**
   * Returns the voter that should take over if this node leads the quorum: among the voters with a working
   * disk, the one with the longest log.
   */
  #successor(): NodeId | undefined {
    if (!this.#hasWorkingMajority()) return undefined;
    return this.#options.metadata.quorum.replicas
      .filter(({ key, isVoter }) => isVoter && this.#hasWorkingDisk(key.nodeId))
      .sort((a, b) => b.matchOffset - a.matchOffset)[0]?.key.nodeId;
  }

  #hasWorkingMajority(): boolean {
    const working = this.#otherVoters().filter((node) => this.#hasWorkingDisk(node));
    return working.length >= majorityOf(this.#options.metadata.quorum.voters.length);
  }

  #hasWorkingDisk(node: NodeId): boolean {
    const { isSuspect, stalledMs, suspectMs } = this.#options.watchdog;
    const state = this.#reports.stateOf(node);
    if (state === undefined || state.isWithdrawn) return false;
    // A disk without space can still be read, so it is better than one that hangs.
    if (!isSuspect && !this.isWithdrawn) return !state.isExhausted;
    return state.stallMs * WORKING_FACTOR < Math.max(stalledMs, suspectMs);
  }

  #otherVoters(): readonly NodeId[] {
    const ids = this.#options.metadata.quorum.voters.map(({ nodeId }) => nodeId);
    return ids.filter((id) => id !== this.#self);
  }

  /**
   * Returns the brokers that monitor this broker. Disk reports go only to these brokers and the voters,
   * because those connections are already open. A new connection could need a DNS lookup, which would wait
   * for the thread pool that the hanging disk blocks.
   */
  #witnesses(): readonly NodeId[] {
    const { image } = this.#options.metadata;
    const self = image.broker(this.#self) ?? { id: this.#self };
    const unfenced = image.brokers().filter(({ fenced }) => !fenced);
    return unfenced.filter((each) => isWitness(each, self, unfenced)).map(({ id }) => id as number as NodeId);
  }
}

/** Whether there is a partition that this broker can lead, and no other active broker. */
function isOnlyLeader(self: BrokerId, image: MetadataImage): boolean {
  const mayLead = (id: BrokerId): boolean => id !== self && image.isActive(id);
  for (const { partitions } of image.topics()) {
    for (const { leader, isr, replicas } of partitions) {
      if (leader === NO_LEADER ? replicas.includes(self) : leader === self && !isr.some(mayLead)) return true;
    }
  }
  return false;
}
