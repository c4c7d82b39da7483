// Enforces client quotas on this broker: bytes produced and fetched, request time, partitions created and
// deleted, and new connections. A client over its quota receives `throttle_ms`. The broker also enforces the
// delay: it stops reading the client's streams, delays its unary calls and sends it no records.

import { TokenBucket } from '@tidemark/async';
import { IP_QUOTA, type AccessImage, type QuotaName } from '@tidemark/controller';
import type { Clock } from '@tidemark/core';
import type { Caller } from '../access/caller.ts';
import { namespaceOfCaller } from '../access/namespace-authorizer.ts';
import type { RequestMetrics } from '../ports.ts';
import {
  findIpQuota,
  findQuota,
  type ResolvedQuota,
  findNamespaceQuota,
  NAMESPACE_ENTITY,
} from './quota-lookup.ts';

/**
 * Burst after an idle period, in ms of the rate. For mutations and connections it equals Kafka's default of
 * 11 quota windows of 1 s.
 */
const BURST_MS: Readonly<Record<QuotaName, number>> = {
  producer_byte_rate: 1_000,
  consumer_byte_rate: 1_000,
  request_percentage: 1_000,
  controller_mutation_rate: 11_000,
  connection_creation_rate: 11_000,
};
/**
 * Above this number of buckets, full ones are removed, at most once every `SWEEP_MS`. Clients choose their
 * client ids, so the number is otherwise unlimited.
 */
const MANY_BUCKETS = 10_000;
const SWEEP_MS = 1000;
/**
 * While waiting, a call checks at this interval (in ms) whether it has been cancelled. A quota change ends
 * the wait immediately.
 */
const CHECK_INTERVAL_MS = 1000;
/**
 * How far open transactions may exceed `producer_byte_rate`. This is enough for the client library's largest
 * transaction: 32 MiB of records and a result.
 */
const MAX_OVERDRAFT_BYTES = 34 * 1024 * 1024;
/**
 * Rate limit for keep-alive requests (heartbeats and renewals) while `request_percentage` is exhausted. The
 * limit grows by `perPercent` for each percent of the quota, because a larger quota serves more clients.
 */
const KEEP_ALIVES = { perSecond: 100, perPercent: 10, burstMs: 5_000 };

interface Bucket {
  readonly bucket: TokenBucket;
  readonly name: QuotaName;
  readonly quota: ResolvedQuota;
  /** Counts the keep-alive requests that have passed while `bucket` was overdrawn. */
  keepAlives?: TokenBucket;
}

/** The quotas of one client. */
export interface CallerQuotas {
  /** Returns true if the client or its namespace has this quota. */
  has(name: QuotaName): boolean;
  /** The lower of the client's rate and its namespace's, per second. Infinity without a quota. */
  limit(name: QuotaName): number;
  /** Consumes `amount` of the quota. Returns the resulting throttle time in ms. */
  use(name: QuotaName, amount: number): number;
  /** Remaining throttle time in ms, or 0. */
  waitMs(name: QuotaName): number;
  /**
   * Returns true if an open transaction may write although `producer_byte_rate` is exhausted. Throttling the
   * transaction would also stall the consumers that wait for its end. The bytes are still charged and the
   * debt is capped, so the average rate stays within the quota.
   */
  mayOverdraw(): boolean;
  /**
   * Returns true if `request_percentage` is exhausted but a heartbeat or renewal may run anyway. The request
   * is then charged to a separate rate limit for keep-alives.
   */
  admitKeepAlive(): boolean;
  /**
   * Resolves when the quota allows the next request, and at the latest at `untilMs` on the monotonic clock.
   * If `isClosed` becomes true, resolves within about a second.
   */
  ready(name: QuotaName, isClosed?: () => boolean, untilMs?: number): Promise<void>;
}

/** The caller's own quota and that of its namespace, as far as they exist. */
function quotasOfCaller(access: AccessImage, name: QuotaName, caller: Caller): readonly ResolvedQuota[] {
  const { principal, clientId } = caller;
  const namespace = namespaceOfCaller(access, caller);
  const own =
    access.quotas.size === 0 ? undefined : findQuota(access, name, principal.replace(/^User:/, ''), clientId);
  const shared = namespace == null ? undefined : findNamespaceQuota(access, name, namespace);
  const quotas = own === undefined ? [] : [own];
  return shared === undefined ? quotas : [...quotas, shared];
}

const never = (): boolean => false;

export class ClientQuotas {
  readonly #clock: Clock;
  readonly #access: () => AccessImage;
  readonly #metrics: RequestMetrics['security'];
  readonly #buckets = new Map<string, Bucket>();
  #sweptAtMs = -Infinity;
  /** Callbacks that end the current wait of each throttled call. */
  readonly #pauses = new Set<() => void>();

  constructor(clock: Clock, access: () => AccessImage, metrics: RequestMetrics['security']) {
    this.#clock = clock;
    this.#access = access;
    this.#metrics = metrics;
  }

  /** True if neither quotas nor namespaces are defined. */
  get isOff(): boolean {
    const { quotas, namespaces } = this.#access();
    return quotas.size === 0 && namespaces.size === 0;
  }

  /**
   * Must be called after every change of the quotas. Removes the usage under changed or deleted quotas and
   * makes throttled calls check again. Otherwise clients would stay blocked for as long as the old rate
   * demanded.
   */
  changed(): void {
    const access = this.#access();
    for (const [key, { name, quota }] of this.#buckets) {
      const limit =
        quota.entity === NAMESPACE_ENTITY
          ? findNamespaceQuota(access, name, quota.sharedBy)?.limit
          : access.quotas.get(quota.entity)?.values.get(name);
      if (limit !== quota.limit) this.#buckets.delete(key);
    }
    for (const end of [...this.#pauses]) end();
  }

  of(caller: Caller): CallerQuotas {
    // Caches the lookups until the access rules change, because a stream checks its quotas several times for
    // each message.
    let seen: AccessImage | undefined;
    let found: Partial<Record<QuotaName, readonly ResolvedQuota[]>> = {};
    const quotas = (name: QuotaName): readonly ResolvedQuota[] => {
      const access = this.#access();
      if (access !== seen) {
        seen = access;
        found = {};
      }
      return (found[name] ??= quotasOfCaller(access, name, caller));
    };
    const waitMs = (name: QuotaName): number => {
      let longestMs = 0;
      for (const quota of quotas(name))
        longestMs = Math.max(longestMs, this.#bucket(name, quota).bucket.waitMs(this.#clock.monotonicMs()));
      return longestMs;
    };
    return {
      has: (name) => quotas(name).length > 0,
      limit: (name) => quotas(name).reduce((lowest, { limit }) => Math.min(lowest, limit), Infinity),
      waitMs,
      use: (name, amount) => {
        let longestMs = 0;
        for (const quota of quotas(name)) {
          const { bucket } = this.#bucket(name, quota);
          const nowMs = this.#clock.monotonicMs();
          // Converts ms into percent of one CPU: 1 % is 10 ms per second.
          bucket.charge(name === 'request_percentage' ? amount / 10 : amount, nowMs);
          longestMs = Math.max(longestMs, bucket.waitMs(nowMs));
        }
        return longestMs;
      },
      mayOverdraw: () => quotas('producer_byte_rate').every((quota) => this.#mayOverdraw(quota)),
      admitKeepAlive: () =>
        waitMs('request_percentage') > 0 &&
        quotas('request_percentage').every((quota) => this.#admitKeepAlive(quota)),
      ready: async (name, isClosed = never, untilMs = Infinity) => {
        if (waitMs(name) > 0) this.#metrics.throttled(name);
        const leftMs = (): number => Math.min(waitMs(name), Math.ceil(untilMs - this.#clock.monotonicMs()));
        for (let left = leftMs(); left > 0 && !isClosed(); left = leftMs()) {
          await this.#pause(Math.min(left, CHECK_INTERVAL_MS));
        }
      },
    };
  }

  /**
   * Counts a new connection from an IP address. If the address exceeds its quota, the connection does not
   * count, and must be closed after the returned time, in ms. Otherwise returns 0.
   */
  connected(ip: string): number {
    const quota = this.isOff ? undefined : findIpQuota(this.#access(), ip);
    if (quota === undefined) return 0;
    const { bucket } = this.#bucket(IP_QUOTA, quota);
    const nowMs = this.#clock.monotonicMs();
    const waitMs = bucket.waitMs(nowMs);
    if (waitMs > 0) this.#metrics.throttled(IP_QUOTA);
    else bucket.charge(1, nowMs);
    return waitMs;
  }

  #mayOverdraw(quota: ResolvedQuota): boolean {
    const { bucket } = this.#bucket('producer_byte_rate', quota);
    return bucket.debt(this.#clock.monotonicMs()) < MAX_OVERDRAFT_BYTES;
  }

  #admitKeepAlive(quota: ResolvedQuota): boolean {
    const { perSecond, perPercent, burstMs } = KEEP_ALIVES;
    const nowMs = this.#clock.monotonicMs();
    const usage = this.#bucket('request_percentage', quota);
    usage.keepAlives ??= TokenBucket.full(perSecond + perPercent * quota.limit, burstMs, nowMs);
    if (usage.keepAlives.waitMs(nowMs) > 0) return false;
    usage.keepAlives.charge(1, nowMs);
    return true;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#pauses.delete(end);
        resolve();
      };
      const timer = this.#clock.setTimer(ms, end);
      this.#pauses.add(end);
    });
  }

  #bucket(name: QuotaName, quota: ResolvedQuota): Bucket {
    const nowMs = this.#clock.monotonicMs();
    // The key includes the entity, because the same clients can share two quotas: one for the user, and one
    // for the user's clients without an id.
    const key = `${name}\0${quota.entity}\0${quota.sharedBy}`;
    const known = this.#buckets.get(key);
    if (known?.quota.limit === quota.limit) return known;
    if (this.#buckets.size >= MANY_BUCKETS && nowMs - this.#sweptAtMs >= SWEEP_MS) this.#forgetFull(nowMs);
    const created = { bucket: TokenBucket.full(quota.limit, BURST_MS[name], nowMs), name, quota };
    this.#buckets.set(key, created);
    return created;
  }

  #forgetFull(nowMs: number): void {
    this.#sweptAtMs = nowMs;
    for (const [key, { bucket }] of this.#buckets) if (bucket.isFull(nowMs)) this.#buckets.delete(key);
  }
}
