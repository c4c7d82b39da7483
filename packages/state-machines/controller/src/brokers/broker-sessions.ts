// Broker sessions of the active controller (KIP-631). They are soft state and not part of the metadata log. A
// newly active controller starts with `reset`, which grants each broker a full session.
//
// The owner calls `touch` for each accepted registration and heartbeat, and `onConnectionRefused` for each
// refused connection. Handlers and periodic tasks only read. A session that expires too early only causes a
// leader change, because broker epochs and leader epochs fence the broker.

import type { BrokerConfig } from '@tidemark/config';
import type { BrokerEpoch, BrokerId, Offset } from '@tidemark/core';
import type { DiskSpace, OfflineReplica } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { ClockReport } from './clock-comparison.ts';
import { afterStart, stableMs, type CrashSeries } from './crash-loops.ts';
import { CutLinks, type LinksView } from './cut-links.ts';
import { SettingsReports, type SettingsView } from './settings-reports.ts';
import { canBeAccepted } from './unfit-settings.ts';

/** Read access to the sessions for handlers and periodic tasks. */
export interface SessionsView {
  /** Undefined until the current controller has compared the clocks of the nodes. */
  readonly clocks?: ClockReport | undefined;
  readonly links: LinksView;
  readonly settings: SettingsView;
  /** When this controller became active. */
  readonly activeSinceMs: number;
  /** Undefined unless the broker has restarted since this controller became active. */
  crashes(id: BrokerId): CrashSeries | undefined;
  /**
   * Whether the broker has a valid session and has not refused a connection since it was last heard from.
   * Otherwise, a new incarnation may register at once, since a supervisor may restart a process before enough
   * connections were refused to fence it.
   */
  isAlive(id: BrokerId, nowMs: number): boolean;
  /** How long this controller has not heard from the broker in ms, at most since it became active. */
  silentMs(id: BrokerId, nowMs: number): number;
  /** Undefined until the broker has reported it to the current controller. */
  diskSpace(id: BrokerId): DiskSpace | undefined;
  /** Whether the current controller has had a heartbeat of the broker, with or without `diskSpace`. */
  hasReportedDisk(id: BrokerId): boolean;
  /** When the broker's session expires. Undefined if it has none. */
  deadlineMs(id: BrokerId): number | undefined;
  /**
   * The broker has applied all metadata below this offset. Undefined until it has reported this to the
   * current controller.
   */
  appliedOffset(id: BrokerId): Offset | undefined;
  /**
   * The stored state that the broker would load as the leader of all its replicas, such as groups, in bytes.
   * For a broker that has not reported it to the current controller, this is the largest value of the others.
   */
  partitionStateBytes(id: BrokerId): number;
  /** The replicas that their brokers cannot open. */
  offlineReplicas(image: MetadataImage): readonly ReportedReplica[];
  /** The open replicas that have a damaged batch. */
  damagedReplicas(image: MetadataImage): readonly ReportedReplica[];
  /**
   * False if the broker is known to be unresponsive, even if its heartbeats arrive. It must then stay fenced.
   */
  isReachable(id: BrokerId, epoch: BrokerEpoch, nowMs: number): boolean;
}

interface RegistrationIds {
  readonly brokerId: BrokerId;
  readonly incarnationId: string;
  readonly previousBrokerEpoch: number;
}

interface Session {
  readonly epoch: BrokerEpoch;
  /** When this controller last heard from the broker; -Infinity if never. */
  readonly heardMs: number;
  readonly deadlineMs: number;
  readonly appliedOffset: Offset | undefined;
  /**
   * Whether the session counts as evidence that the broker is alive. False if `reset` created the session for
   * an earlier incarnation of the broker in this process.
   */
  readonly isProof: boolean;
  /** First refused connection since the broker was last heard from. */
  readonly refusedSinceMs?: number;
}

/** A replica that its broker cannot open, or that has a damaged batch. */
export interface ReportedReplica extends OfflineReplica {
  readonly brokerId: BrokerId;
}

interface ReplicaReport {
  readonly epoch: BrokerEpoch;
  readonly offline: readonly OfflineReplica[];
  readonly damaged: readonly OfflineReplica[];
}

export class BrokerSessions implements SessionsView {
  readonly links = new CutLinks();
  readonly settings = new SettingsReports();
  readonly #crashes = new Map<BrokerId, CrashSeries>();
  /**
   * The series from earlier terms of this controller, which a further crash continues. Otherwise, a broker
   * that leads the quorum after each start would never reach its third crash.
   */
  readonly #earlierCrashes = new Map<BrokerId, CrashSeries>();
  readonly #sessionTimeoutMs: number;
  readonly #refusedTimeoutMs: number;
  readonly #isReachable: SessionsView['isReachable'];
  readonly #sessions = new Map<BrokerId, Session>();
  readonly #diskSpaces = new Map<BrokerId, DiskSpace | undefined>();
  #activeSinceMs = -Infinity;
  #clocks: ClockReport | undefined;
  #offlineReports = 0;
  readonly #reports = new Map<BrokerId, ReplicaReport>();
  readonly #partitionStateBytes = new Map<BrokerId, number>();

  /**
   * A session ends early if connections are refused for `refusedTimeoutMs`; 0 ignores them. `isReachable`
   * is determined by round trips to the broker. By default, all brokers are reachable.
   */
  constructor(
    sessionTimeoutMs: number,
    refusedTimeoutMs = 0,
    isReachable: SessionsView['isReachable'] = () => true,
  ) {
    this.#sessionTimeoutMs = sessionTimeoutMs;
    this.#refusedTimeoutMs = refusedTimeoutMs;
    this.#isReachable = isReachable;
  }

  /**
   * Records a message from the broker. Messages of earlier incarnations are ignored. A heartbeat only proves
   * that the broker can send, so it does not extend the session of an unresponsive broker.
   */
  touch(id: BrokerId, epoch: BrokerEpoch, nowMs: number, appliedOffset?: Offset): void {
    const before = this.#sessions.get(id);
    if (before !== undefined && before.epoch > epoch) return;
    if (before?.epoch === epoch && !this.#isReachable(id, epoch, nowMs)) return;
    const known = before?.epoch === epoch ? before.appliedOffset : undefined;
    this.#sessions.set(id, {
      epoch,
      heardMs: nowMs,
      deadlineMs: nowMs + this.#sessionTimeoutMs,
      appliedOffset: appliedOffset ?? known,
      isProof: true,
    });
  }

  /**
   * Records a registration that the controller has accepted. `image` does not have it yet. Call this before
   * `touch`.
   */
  registered(
    command: RegistrationIds,
    epoch: BrokerEpoch,
    image: MetadataImage,
    config: BrokerConfig,
    nowMs: number,
  ): void {
    const { brokerId: id, incarnationId, previousBrokerEpoch } = command;
    const before = image.broker(id);
    if (before?.incarnationId === incarnationId) return;
    this.settings.registered(id, epoch, before);
    const isCrash = before !== undefined && previousBrokerEpoch !== before.epoch;
    const start = { isCrash, endedMs: nowMs - this.silentMs(id, nowMs), nowMs };
    const series = this.#crashes.get(id) ?? this.#earlierCrashes.get(id);
    this.#crashes.set(id, afterStart(series, start, stableMs(image, config)));
  }

  /** Records that a heartbeat has left the broker unfenced, and so has been judged by its settings. */
  unfenced(id: BrokerId, image: MetadataImage): void {
    if (this.settings.former(id) !== undefined && canBeAccepted(image, this.settings, image.broker(id)!))
      this.settings.accept(id);
  }

  crashes(id: BrokerId): CrashSeries | undefined {
    return this.#crashes.get(id);
  }

  get activeSinceMs(): number {
    return this.#activeSinceMs;
  }

  reportDiskSpace(id: BrokerId, space: DiskSpace | undefined): void {
    this.#diskSpaces.set(id, space);
  }

  hasReportedDisk(id: BrokerId): boolean {
    return this.#diskSpaces.has(id);
  }

  diskSpace(id: BrokerId): DiskSpace | undefined {
    return this.#diskSpaces.get(id);
  }

  reportClocks(report: ClockReport): void {
    this.#clocks = report;
  }

  get clocks(): ClockReport | undefined {
    return this.#clocks;
  }

  reportPartitionState(id: BrokerId, sizeBytes: number): void {
    this.#partitionStateBytes.set(id, sizeBytes);
  }

  partitionStateBytes(id: BrokerId): number {
    return this.#partitionStateBytes.get(id) ?? Math.max(0, ...this.#partitionStateBytes.values());
  }

  /** Number of reports so far. `offlineReplicas` returns the same result for an image until this changes. */
  get offlineReports(): number {
    return this.#offlineReports;
  }

  /** Replaces the broker's previous report. */
  reportOffline(
    id: BrokerId,
    epoch: BrokerEpoch,
    offline: readonly OfflineReplica[],
    damaged: readonly OfflineReplica[] = [],
  ): void {
    this.#offlineReports += 1;
    if (offline.length + damaged.length === 0) this.#reports.delete(id);
    else this.#reports.set(id, { epoch, offline, damaged });
  }

  /** Replicas that the brokers' current incarnations have reported as offline to this controller. */
  offlineReplicas(image: MetadataImage): readonly ReportedReplica[] {
    return this.#reported(image, 'offline');
  }

  /** Like `offlineReplicas`, for open replicas with a damaged batch. */
  damagedReplicas(image: MetadataImage): readonly ReportedReplica[] {
    return this.#reported(image, 'damaged');
  }

  #reported(image: MetadataImage, kind: 'offline' | 'damaged'): readonly ReportedReplica[] {
    const found: ReportedReplica[] = [];
    for (const [brokerId, report] of this.#reports) {
      if (image.broker(brokerId)?.epoch !== report.epoch) continue;
      for (const replica of report[kind]) {
        const partition = image.topicById(replica.topicId)?.partitions[replica.partition];
        if (partition?.replicas.includes(brokerId) === true) found.push({ ...replica, brokerId });
      }
    }
    return found;
  }

  /**
   * Records a refused connection. The session ends if connections are refused for the whole timeout without a
   * message from the broker. A single refused connection only allows another incarnation to register. Returns
   * true if this call has ended the session.
   */
  onConnectionRefused(id: BrokerId, nowMs: number): boolean {
    const session = this.#sessions.get(id);
    if (this.#refusedTimeoutMs === 0 || session === undefined || session.deadlineMs <= nowMs) return false;
    const { refusedSinceMs = nowMs } = session;
    const isExpired = nowMs - refusedSinceMs >= this.#refusedTimeoutMs;
    this.#sessions.set(id, { ...session, refusedSinceMs, ...(isExpired ? { deadlineMs: nowMs } : {}) });
    return isExpired;
  }

  /** Ends the session because the broker is unreachable. Returns false if there was none. */
  end(id: BrokerId, nowMs: number): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined || session.deadlineMs <= nowMs) return false;
    this.#sessions.set(id, { ...session, deadlineMs: nowMs });
    return true;
  }

  isReachable(id: BrokerId, epoch: BrokerEpoch, nowMs: number): boolean {
    return this.#isReachable(id, epoch, nowMs);
  }

  isAlive(id: BrokerId, nowMs: number): boolean {
    const session = this.#sessions.get(id);
    if (session?.isProof !== true || session.refusedSinceMs !== undefined) return false;
    return nowMs < session.deadlineMs;
  }

  silentMs(id: BrokerId, nowMs: number): number {
    return nowMs - Math.max(this.#sessions.get(id)?.heardMs ?? -Infinity, this.#activeSinceMs);
  }

  deadlineMs(id: BrokerId): number | undefined {
    return this.#sessions.get(id)?.deadlineMs;
  }

  appliedOffset(id: BrokerId): Offset | undefined {
    return this.#sessions.get(id)?.appliedOffset;
  }

  /** Brokers with an expired session, fenced or not, sorted by id. */
  expired(nowMs: number): readonly BrokerId[] {
    return [...this.#sessions]
      .filter(([, { deadlineMs }]) => deadlineMs <= nowMs)
      .map(([id]) => id)
      .sort((a, b) => a - b);
  }

  /** The next session expiry after `nowMs`. Undefined if there is none. */
  nextDeadlineMs(nowMs: number): number | undefined {
    const coming = [...this.#sessions.values()]
      .map(({ deadlineMs }) => deadlineMs)
      .filter((deadlineMs) => deadlineMs > nowMs);
    return coming.length === 0 ? undefined : Math.min(...coming);
  }

  /**
   * Call this when the controller becomes active. Grants each unfenced broker a full session from `nowMs` on
   * and discards all earlier reports. There are three exceptions. A session of `self`, the broker in this
   * process, belongs to its incarnation before the restart and does not prevent a new registration. A broker
   * that has recently refused connections gets a shorter session or none, since it often is the previous
   * controller whose failure caused the election. The session of `before`, the previous controller, started
   * when it was last heard from, because its silence caused the election. It keeps at least half a session,
   * since it may only have lost the election.
   */
  reset(image: MetadataImage, nowMs: number, known: InitialBrokerLiveness = {}): void {
    const { self, refusals, before } = known;
    this.links.reset(nowMs);
    this.#activeSinceMs = nowMs;
    this.#clocks = undefined;
    this.settings.clear();
    for (const [id, series] of this.#crashes) this.#earlierCrashes.set(id, series);
    this.#crashes.clear();
    this.#sessions.clear();
    this.#diskSpaces.clear();
    this.#reports.clear();
    this.#partitionStateBytes.clear();
    this.#offlineReports += 1;
    for (const { id, epoch, fenced } of image.brokers()) {
      if (fenced) continue;
      const sinceMs =
        before?.id === id ? Math.max(before.heardMs, nowMs - this.#sessionTimeoutMs / 2) : nowMs;
      const deadlineMs = Math.min(sinceMs, nowMs) + this.#sessionTimeoutMs;
      const isProof = id !== self;
      this.#sessions.set(id, { epoch, heardMs: -Infinity, deadlineMs, appliedOffset: undefined, isProof });
      const refused = refusals?.of(id, nowMs);
      if (refused === undefined) continue;
      this.onConnectionRefused(id, refused.sinceMs);
      this.onConnectionRefused(id, refused.lastMs);
    }
  }
}

/**
 * Refused connections seen by an inactive controller, in case it becomes active. Refused connections to a
 * broker form a series as long as the gaps are shorter than the timeout. Older ones are irrelevant, since the
 * broker may be listening again.
 */
export class RefusedConnections {
  readonly #refusedTimeoutMs: number;
  readonly #refused = new Map<BrokerId, { readonly sinceMs: number; readonly lastMs: number }>();

  /** A series ends when no connection was refused for `refusedTimeoutMs`. */
  constructor(refusedTimeoutMs: number) {
    this.#refusedTimeoutMs = refusedTimeoutMs;
  }

  add(id: BrokerId, nowMs: number): void {
    const sinceMs = this.of(id, nowMs)?.sinceMs ?? nowMs;
    this.#refused.set(id, { sinceMs, lastMs: nowMs });
  }

  /** The first and last refused connection of the current series. */
  of(id: BrokerId, nowMs: number): { readonly sinceMs: number; readonly lastMs: number } | undefined {
    const refused = this.#refused.get(id);
    return refused !== undefined && nowMs - refused.lastMs < this.#refusedTimeoutMs ? refused : undefined;
  }
}

/** Information about brokers that a newly active controller already has. */
export interface InitialBrokerLiveness {
  /** The broker in the same process. */
  readonly self?: BrokerId | undefined;
  readonly refusals?: RefusedConnections | undefined;
  /** The previous active controller, and when it was last heard from. Undefined if unknown. */
  readonly before?: { readonly id: BrokerId; readonly heardMs: number } | undefined;
}

/** No sessions, for images that are only read. */
export const NO_SESSIONS: SessionsView = {
  links: { confirmed: [], sinceMs: Infinity },
  settings: new SettingsReports(),
  activeSinceMs: Infinity,
  crashes: () => undefined,
  isAlive: () => false,
  silentMs: () => Infinity,
  hasReportedDisk: () => false,
  diskSpace: () => undefined,
  deadlineMs: () => undefined,
  appliedOffset: () => undefined,
  partitionStateBytes: () => 0,
  offlineReplicas: () => [],
  damagedReplicas: () => [],
  isReachable: () => true,
};
