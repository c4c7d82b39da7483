// The settings of a share group.

import {
  NO_LIMIT,
  retryDelayMs,
  shareRetryPolicy,
  type GroupConfig,
  type OverflowPolicy,
} from '@tidemark/config';
import type { StateMemory } from '@tidemark/coordinators';
import { type IsolationLevel, type TopicId, type TopicName, totalBytes } from '@tidemark/core';
import { parseSelector, parseTags } from '@tidemark/filter';
import type { BacklogSize, RateLimit, SharePartitionSettings } from '@tidemark/queue';
import {
  intersectSelectors,
  type Partition,
  type RecordSelector,
  type ReplicaManager,
} from '@tidemark/replica';
import type { InspectionRules } from './inspection-results.ts';
import { RecordExpiration } from './record-expiration.ts';

export interface ShareGroupSettings extends Omit<
  SharePartitionSettings,
  'hasDeadLetters' | 'hasPolicies' | 'inspection'
> {
  /** Whether the group gets records of open and aborted transactions (`share.isolation.level`). */
  readonly isolationLevel: IsolationLevel;
  /**
   * The topic for dead letters (`errors.deadletterqueue.topic.name`). If undefined, records that the group
   * gives up on are dropped and only counted.
   */
  readonly deadLetterTopic: TopicName | undefined;
  /** The deduplication window for job IDs (`share.deduplication.window.ms`). */
  readonly deduplicationWindowMs: number;
  /**
   * Rules for which records must be decoded before delivery. Undefined if the group gets all records as they
   * are in the log.
   */
  readonly rules: InspectionRules | undefined;
  /** Whether deliveries to the group are paused (`share.paused`). */
  readonly isPaused?: boolean;
  readonly rateLimit?: RateLimit | undefined;
  /**
   * Maximum number of locked records over all partitions (`share.max.active.records`). Undefined without a
   * limit.
   */
  readonly maxActive?: number | undefined;
  readonly backlogLimit?: BacklogLimit | undefined;
}

/** The limits of the `share.backlog.*` settings. Either `records` or `bytes` can be Infinity. */
export interface BacklogLimit extends BacklogSize {
  readonly overflow: OverflowPolicy;
}

const MIB = 1024 * 1024;

/**
 * Maximum number of offset ranges in a stored share state. A new leader receives the whole state in one
 * message, which is about 10 MB at this limit.
 */
const MAX_STORED_BATCHES = 2_000_000;

/**
 * Memory limits of one share partition. The indexes fit about 4 million records with key ordering. An eighth
 * of the index memory is for looking ahead, which fits 500,000 records with key ordering, 3 million with
 * mixed priorities, or 25 million with equal priorities.
 */
const MEMORY_LIMITS = { maxIndexBytes: 64 * MIB, maxStateBytes: 128 * MIB };

export type ShareMemoryLimits = typeof MEMORY_LIMITS & { readonly maxStoredBatches: number };

/** The share partitions of a broker may use what stored state leaves free, within these bounds. */
const TOTAL_BYTES = { min: 16 * MIB, max: 1024 * MIB };
/** The price of a share partition in the stored state includes this much. */
const MIN_PARTITION_BYTES = 48 * 1024;
const MAX_REDUCED_BYTES = 24 * MIB;
/** A state with this many ranges takes about 5 KB in its pages. */
const MAX_BATCHES_IF_FULL = 1_024;

/**
 * Returns reduced limits for each share partition of a broker, if memory is short. `sizes` has the bytes of
 * each. Above half of their total, they divide what is left of it, so the limits fall as the total fills.
 */
export function reducedMemoryLimits(
  sizes: readonly number[],
  { freeBytes, isFull }: Pick<StateMemory, 'freeBytes' | 'isFull'>,
): ShareMemoryLimits | undefined {
  const maxBytes = Math.min(TOTAL_BYTES.max, Math.max(TOTAL_BYTES.min, freeBytes));
  const leftBytes = maxBytes - unpaidBytes(sizes);
  if (2 * leftBytes >= maxBytes && !isFull) return undefined;
  const busyCount = sizes.filter((bytes) => 3 * bytes >= MIN_PARTITION_BYTES).length;
  const bytes = Math.min(
    MAX_REDUCED_BYTES,
    Math.max(MIN_PARTITION_BYTES, leftBytes / Math.max(1, busyCount)),
  );
  return {
    maxIndexBytes: Math.floor(bytes / 3),
    maxStateBytes: Math.floor((2 * bytes) / 3),
    maxStoredBatches: isFull ? MAX_BATCHES_IF_FULL : MAX_STORED_BATCHES,
  };
}

/** Returns the memory that share partitions of these sizes use beyond their prices. */
export const unpaidBytes = (sizes: readonly number[]): number =>
  totalBytes(sizes, (bytes) => Math.max(0, bytes - MIN_PARTITION_BYTES));

const NO_RULES: InspectionRules = {
  inspection: '',
  filter: undefined,
  isOrdered: false,
  expiration: undefined,
  agingMs: undefined,
};

export function shareGroupSettings(config: GroupConfig): ShareGroupSettings {
  const deadLetterTopic = config.get('errors.deadletterqueue.topic.name');
  const retries = shareRetryPolicy(config);
  const backlogLimit = backlogLimitOf(config);
  const max = config.get('share.rate.limit.max');
  const maxActive = config.get('share.max.active.records');
  return {
    lockMs: config.get('share.record.lock.duration.ms'),
    canRenew: config.get('share.renew.acknowledge.enable'),
    deliveryLimit: config.get('share.delivery.count.limit'),
    maxLocks: config.get('share.partition.max.record.locks'),
    maxStoredBatches: MAX_STORED_BATCHES,
    ...MEMORY_LIMITS,
    retryDelayMs: (failures) => retryDelayMs(retries, failures),
    jitter: config.get('share.retry.jitter'),
    isolationLevel: config.get('share.isolation.level'),
    deadLetterTopic: deadLetterTopic === '' ? undefined : (deadLetterTopic as TopicName),
    deduplicationWindowMs: config.get('share.deduplication.window.ms'),
    // The `dead-letter` overflow policy works only on inspected records, so it turns inspection on with an
    // empty rule set.
    rules: recordRules(config) ?? (backlogLimit?.overflow === 'dead-letter' ? NO_RULES : undefined),
    backlogLimit,
    maxActive: maxActive === NO_LIMIT ? undefined : maxActive,
    isPaused: config.get('share.paused'),
    rateLimit: max === NO_LIMIT ? undefined : { max, windowMs: config.get('share.rate.limit.window.ms') },
  };
}

/**
 * Returns the settings of a queue. Its records are always decoded (inspected) before delivery, because each
 * job can override options of the queue in its headers.
 */
export function queueSettings(config: GroupConfig): ShareGroupSettings {
  const settings = shareGroupSettings(config);
  const { rules = NO_RULES } = settings;
  // Keep the new properties before the spread. Adding them after it would give each queue's object its own
  // hidden class, and V8 would recompile the delivery code for every new queue.
  const jobRules = { hasPolicies: true, ...rules, inspection: `${rules.inspection}\njobs` };
  return { isQueue: true, ...settings, rules: jobRules };
}

export interface SettingSources {
  readonly replicas: Pick<ReplicaManager, 'image' | 'routes'>;
  readonly settings: (groupId: string) => ShareGroupSettings;
  /** Returns true if the group is a queue that neither owns the topic nor is bound to it. */
  readonly lacksBinding: (groupId: string, topicId: TopicId) => boolean;
}

/** The settings of a group for one partition. They are looked up once for each version of the metadata. */
export class PartitionShareSettings {
  readonly #sources: SettingSources;
  readonly #partition: Partition;
  readonly #groupId: string;
  #known: (SettingInputs & { readonly settings: ShareGroupSettings }) | undefined;
  /** The metadata image for which the cached settings in `#known` are valid. */
  #image: object | undefined;

  constructor(sources: SettingSources, partition: Partition, groupId: string) {
    this.#sources = sources;
    this.#partition = partition;
    this.#groupId = groupId;
  }

  /**
   * The current settings. The same object is returned until a setting changes, so callers can compare by
   * identity.
   */
  get current(): ShareGroupSettings {
    const { replicas, settings: groupSettings, lacksBinding } = this.#sources;
    const { image } = replicas;
    let known = this.#known;
    // An unchanged image is not enough for a group with bindings, because its route also depends on the
    // leader epochs in the log.
    if (known !== undefined && image === this.#image && known.route === undefined) return known.settings;
    this.#image = image;
    const inputs: SettingInputs = {
      group: groupSettings(this.#groupId),
      ttlMs: this.#partition.settings.recordTtlMs,
      route: replicas.routes.stored(this.#partition, this.#groupId),
      isUnbound: lacksBinding(this.#groupId, this.#partition.topicId),
    };
    const { group, ttlMs, route, isUnbound } = inputs;
    if (
      known?.group !== group ||
      known.ttlMs !== ttlMs ||
      known.route !== route ||
      known.isUnbound !== isUnbound
    )
      this.#known = known = { group, ttlMs, route, isUnbound, settings: combine(inputs) };
    return known.settings;
  }

  /**
   * Forces a new lookup. The group's settings can change before the replica manager has applied the new
   * metadata image.
   */
  invalidate(): void {
    this.#image = undefined;
  }
}

interface SettingInputs {
  readonly group: ShareGroupSettings;
  /** The topic's `share.record.ttl.ms`. */
  readonly ttlMs: number;
  readonly route: RecordSelector | undefined;
  readonly isUnbound: boolean;
}

function combine({ group, ttlMs, route, isUnbound }: SettingInputs): ShareGroupSettings {
  // A queue must not get records from a topic that it is not bound to. Pausing stops deliveries, and the
  // empty rules keep records from expiring into its dead-letter topic.
  if (isUnbound) return { ...group, rules: NO_RULES, isPaused: true };
  if (ttlMs === NO_LIMIT && route === undefined) return group;
  return { ...group, rules: withRoute(withTtl(group.rules ?? NO_RULES, ttlMs), route) };
}

/**
 * Adds the group's bindings to the filter. The `inspection` fingerprint omits their content, because a
 * changed binding does not affect earlier records, so these need no new inspection.
 */
function withRoute(rules: InspectionRules, route: RecordSelector | undefined): InspectionRules {
  if (route === undefined) return rules;
  return {
    ...rules,
    inspection: `${rules.inspection}\nbound`,
    isBound: true,
    filter: intersectSelectors(route, rules.filter),
  };
}

function withTtl(rules: InspectionRules, ttlMs: number): InspectionRules {
  if (ttlMs === NO_LIMIT) return rules;
  return {
    ...rules,
    inspection: `${rules.inspection}\n${ttlMs}`,
    expiration: rules.expiration?.limitedTo(ttlMs) ?? new RecordExpiration(false, ttlMs),
  };
}

function backlogLimitOf(config: GroupConfig): BacklogLimit | undefined {
  const [records, bytes] = [config.get('share.backlog.max.records'), config.get('share.backlog.max.bytes')];
  if (records === NO_LIMIT && bytes === NO_LIMIT) return undefined;
  return { records, bytes, overflow: config.get('share.backlog.overflow') };
}

function recordRules(config: GroupConfig): InspectionRules | undefined {
  const selector = config.get('share.filter.selector');
  const tags = config.get('share.filter.tags');
  const parsed = selector === '' ? parseTags(tags) : parseSelector(selector);
  // The controller rejects invalid filters, so parsing fails only if this broker's version accepts less than
  // the controller's. The filter is then ignored, because delivering extra records is safer than skipping
  // some.
  const filter = parsed.ok ? parsed.filter : undefined;
  const order = config.get('share.order');
  const hasHeader = config.get('share.expiration.enable');
  const ttlMs = config.get('share.record.ttl.ms');
  const expiration = hasHeader || ttlMs !== NO_LIMIT ? new RecordExpiration(hasHeader, ttlMs) : undefined;
  const agingMs = config.get('share.priority.enable') ? config.get('share.priority.aging.ms') : undefined;
  const isNeeded = [filter, expiration, agingMs].some((rule) => rule !== undefined) || order === 'key';
  if (!isNeeded) return undefined;
  const inspection = [selector, tags, order, hasHeader, ttlMs, agingMs].join('\n');
  return { inspection, filter, isOrdered: order === 'key', expiration, agingMs };
}

/**
 * Returns settings under which record priorities are inspected. If the group has priorities disabled,
 * `agingMs` is 0, so they only reorder neighboring records.
 */
export function withPriorities(settings: ShareGroupSettings): ShareGroupSettings {
  const { rules = NO_RULES } = settings;
  if (rules.agingMs !== undefined) return settings;
  return { ...settings, rules: { ...rules, inspection: `${rules.inspection}\npriorities`, agingMs: 0 } };
}
