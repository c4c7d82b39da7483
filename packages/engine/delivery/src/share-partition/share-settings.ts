// The settings of a share group.

import {
  NO_LIMIT,
  retryDelayMs,
  shareRetryPolicy,
  type GroupConfig,
  type OverflowPolicy,
} from '@tidemark/config';
import type { IsolationLevel, TopicId, TopicName } from '@tidemark/core';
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
  /** `share.isolation.level` */
  readonly isolationLevel: IsolationLevel;
  /** `errors.deadletterqueue.topic.name`. Undefined: records that the group archives are only counted. */
  readonly deadLetterTopic: TopicName | undefined;
  /** `share.deduplication.window.ms` */
  readonly deduplicationWindowMs: number;
  /** Undefined if the group gets all records as they are in the log. */
  readonly rules: InspectionRules | undefined;
  /** `share.paused` */
  readonly isPaused?: boolean;
  readonly rateLimit?: RateLimit | undefined;
  /** `share.max.active.records` */
  readonly maxActive?: number | undefined;
  readonly backlogLimit?: BacklogLimit | undefined;
}

/** `share.backlog.*`. One of the sizes can be Infinity. */
export interface BacklogLimit extends BacklogSize {
  readonly overflow: OverflowPolicy;
}

const MIB = 1024 * 1024;

/** A new leader gets the pages of a state in one message of about 10 MB. */
const MAX_STORED_BATCHES = 2_000_000;

/**
 * For each partition of a group. The indexes hold about 4 million records with an order. An eighth of them is for looking ahead: 500,000 records with
 * an order, 3 million with mixed priorities, or 25 million with the same one.
 */
const MEMORY_LIMITS = { maxIndexBytes: 64 * MIB, maxStateBytes: 128 * MIB };

/** The limits of each partition while all those of a broker together take more than `maxBytes`. */
export const LOW_MEMORY_LIMITS = {
  maxBytes: 512 * MIB,
  limits: { maxIndexBytes: 8 * MIB, maxStateBytes: 16 * MIB },
};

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
    // Only inspected records can overflow.
    rules: recordRules(config) ?? (backlogLimit?.overflow === 'dead-letter' ? NO_RULES : undefined),
    backlogLimit,
    maxActive: maxActive === NO_LIMIT ? undefined : maxActive,
    isPaused: config.get('share.paused'),
    rateLimit: max === NO_LIMIT ? undefined : { max, windowMs: config.get('share.rate.limit.window.ms') },
  };
}

/** The records of a queue are always inspected, because each job can override options of the queue. */
export function queueSettings(config: GroupConfig): ShareGroupSettings {
  const settings = shareGroupSettings(config);
  const { rules = NO_RULES } = settings;
  // A property that is added after a spread gives each queue's object a hidden class of its own, so every new
  // queue would make V8 compile the delivery code again.
  const jobRules = { hasPolicies: true, ...rules, inspection: `${rules.inspection}\njobs` };
  return { isQueue: true, ...settings, rules: jobRules };
}

export interface SettingSources {
  readonly replicas: Pick<ReplicaManager, 'image' | 'routes'>;
  readonly settings: (groupId: string) => ShareGroupSettings;
  /** See `SharePartitionsOptions`. */
  readonly lacksBinding: (groupId: string, topicId: TopicId) => boolean;
}

/** The settings of a group for one partition. They are looked up once for each version of the metadata. */
export class PartitionShareSettings {
  readonly #sources: SettingSources;
  readonly #partition: Partition;
  readonly #groupId: string;
  #known: (SettingInputs & { readonly settings: ShareGroupSettings }) | undefined;
  /** The image of the replicas for which `#known` is valid. */
  #image: object | undefined;

  constructor(sources: SettingSources, partition: Partition, groupId: string) {
    this.#sources = sources;
    this.#partition = partition;
    this.#groupId = groupId;
  }

  /** The same object until something has changed. */
  get current(): ShareGroupSettings {
    const { replicas, settings: groupSettings, lacksBinding } = this.#sources;
    const { image } = replicas;
    let known = this.#known;
    // The route of a bound group also changes with the leader epochs of the log.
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

  /** The settings of the group may have changed, although the replicas have not applied a new image yet. */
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
  // Nothing is delivered, and nothing expires and so becomes a dead letter.
  if (isUnbound) return { ...group, rules: NO_RULES, isPaused: true };
  if (ttlMs === NO_LIMIT && route === undefined) return group;
  return { ...group, rules: withRoute(withTtl(group.rules ?? NO_RULES, ttlMs), route) };
}

/** `inspection` stays the same when bindings change, because that does not affect earlier records. */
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
  // The controller rejects invalid filters. If this version accepts less than the one that checked it, too many records are better than lost ones.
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

/** Returns settings with which the priorities of records are inspected. If the group has none, they apply only among neighboring records. */
export function withPriorities(settings: ShareGroupSettings): ShareGroupSettings {
  const { rules = NO_RULES } = settings;
  if (rules.agingMs !== undefined) return settings;
  return { ...settings, rules: { ...rules, inspection: `${rules.inspection}\npriorities`, agingMs: 0 } };
}
