// The settings of the share group behind a queue. Options of the application replace what the group has. Defaults apply only where it has nothing,
// so they undo neither the options of another process nor the changes of an operator.
import { DEAD_LETTER_TOPIC_CONFIG, type RetryPolicy } from '@tidemark/config';
import { chooseDeadLetterTopic } from './dead-letter-topic.ts';
import { durationMs, type Duration } from './duration.ts';
import { isDenied, type Provisioner, type ProvisionedConfigs } from './provisioner.ts';
import { maxBacklogSettings, type MaxBacklog } from './queue-backlog.ts';
import { rateLimitSettings, type RateLimit } from './queue-controls.ts';
import { defaultDeadLetterTopic, retryPolicy, type RetryOptions } from './retries.ts';

const DEFAULTS: ProvisionedConfigs = {
  'share.auto.offset.reset': 'earliest',
  'share.isolation.level': 'read_committed',
  'share.order': 'key',
  'share.priority.enable': 'true',
  // Workers do not get requests whose caller has stopped waiting.
  'share.expiration.enable': 'true',
  // Workers lock only the jobs that they run. With Kafka's 2,000, that many long jobs would keep all others from idle workers.
  'share.partition.max.record.locks': '100000',
};

export interface GroupOptions extends RetryOptions {
  /** Limits how many attempts start, over all workers. Null removes the limit. Default: the queue keeps the limit that it has. */
  readonly rateLimit?: RateLimit | null | undefined;
  /** Limits how many jobs can wait. Null removes the limit. Default: the queue keeps the limit that it has. */
  readonly maxBacklog?: MaxBacklog | null | undefined;
  /** How long after `add` the ID of a finished job stays taken. Default: `'1h'`. */
  readonly deduplicationWindow?: Duration | undefined;
}

export async function configureQueueGroup(
  provisioner: Provisioner,
  group: string,
  options: GroupOptions,
  role: 'producer' | 'worker',
): Promise<void> {
  try {
    await configure(provisioner, group, options, role);
  } catch (error) {
    if (role === 'worker' || !isDenied(error)) throw error;
    // A process that may only add jobs can share the declaration of the queue with its workers. It may not own the dead letters.
    const maxBacklog = options.maxBacklog?.overflow === 'dead-letter' ? undefined : options.maxBacklog;
    if (options.deadLetterTopic !== undefined || maxBacklog !== options.maxBacklog)
      await configureQueueGroup(
        provisioner,
        group,
        { ...options, deadLetterTopic: undefined, maxBacklog },
        role,
      );
  }
}

/** The client that writes the name of the dead-letter topic becomes the owner of the dead letters, so an unchanged name is not written. */
async function configure(
  provisioner: Provisioner,
  group: string,
  { attempts, backoff, deadLetterTopic, rateLimit, maxBacklog, deduplicationWindow }: GroupOptions,
  role: 'producer' | 'worker',
): Promise<void> {
  const resource = { type: 'group', name: group } as const;
  let recreated: string | undefined;
  await provisioner.configure(resource, async (own) => {
    const current = own.get(DEAD_LETTER_TOPIC_CONFIG);
    const chosen = await chooseDeadLetterTopic(provisioner, group, current, deadLetterTopic);
    // The owner must be allowed to read the queue, so the default is left to workers, unless jobs can become dead without one.
    const needsTopic = role === 'worker' || maxBacklog?.overflow === 'dead-letter';
    const topic = chosen ?? (needsTopic ? defaultDeadLetterTopic(group) : null);
    // An operator can switch dead letters off with an empty name.
    if (topic && (role === 'worker' || topic !== current)) {
      const isCreated = await provisioner.ensureDeadLetterTopic(topic);
      if (isCreated && topic === current) recreated = topic;
    }
    const keepsBackoff =
      backoff === undefined && [...own.keys()].some((name) => name.startsWith('share.retry.'));
    return {
      ...Object.fromEntries(Object.entries(DEFAULTS).filter(([name]) => !own.has(name))),
      ...(keepsBackoff ? {} : retrySettings(retryPolicy(backoff))),
      ...(attempts === undefined ? {} : { 'share.delivery.count.limit': `${attempts}` }),
      ...(rateLimit === undefined ? {} : rateLimitSettings(rateLimit)),
      ...(maxBacklog === undefined ? {} : maxBacklogSettings(maxBacklog)),
      ...(deduplicationWindow === undefined
        ? {}
        : { 'share.deduplication.window.ms': `${durationMs('deduplicationWindow', deduplicationWindow)}` }),
      [DEAD_LETTER_TOPIC_CONFIG]: topic,
    };
  });
  if (recreated === undefined) return;
  // Brokers write no dead letters to a topic that another user than the owner has created again. They report that if this is denied.
  await provisioner.alter(resource, { [DEAD_LETTER_TOPIC_CONFIG]: recreated }).catch((error: unknown) => {
    if (!isDenied(error)) throw error;
  });
}

/** Unlike the option of a producer, this fails without permission. */
export function setMaxBacklog(
  provisioner: Provisioner,
  group: string,
  maxBacklog: MaxBacklog | null,
): Promise<void> {
  return configure(provisioner, group, { maxBacklog }, 'producer');
}

/**
 * Restores what a running worker needs: its dead-letter topic, and the settings if the cluster has lost them. Otherwise, its options are not stored
 * again, because a later deployment may have replaced them.
 */
export async function restoreQueueGroup(
  provisioner: Provisioner,
  group: string,
  options: GroupOptions,
): Promise<void> {
  const own = await provisioner.settingsOf({ type: 'group', name: group });
  await configureQueueGroup(provisioner, group, own.size === 0 ? options : {}, 'worker');
}

/** True if the queue has neither a topic nor dead jobs of a deleted one. False if the user may not find out. */
export async function isUnusedQueue(provisioner: Provisioner, name: string): Promise<boolean> {
  try {
    if (await provisioner.hasTopic(name)) return false;
    return !(await provisioner.settingsOf({ type: 'group', name })).has(DEAD_LETTER_TOPIC_CONFIG);
  } catch (error) {
    if (isDenied(error)) return false;
    throw error;
  }
}

/** A group cannot have both kinds of delays. */
function retrySettings(policy: RetryPolicy): ProvisionedConfigs {
  const isList = policy.kind === 'list';
  return {
    'share.retry.delays': isList ? policy.delaysMs.map((ms) => `${ms}ms`).join(',') : null,
    'share.retry.backoff.ms': isList ? null : `${policy.firstMs}`,
    'share.retry.backoff.max.ms': isList ? null : `${policy.maxMs}`,
    'share.retry.backoff.multiplier': null,
  };
}
