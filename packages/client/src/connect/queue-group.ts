// The settings of the share group behind a queue. Options of the application replace what the group has. Defaults apply only where it has nothing,
// so they undo neither the options of another process nor the changes of an operator.
import { DEAD_LETTER_TOPIC_CONFIG, type RetryPolicy } from '@tidemark/core';
import type { Provisioner, Settings } from './provisioner.ts';
import { defaultDeadLetterTopic, retryPolicy, type RetryOptions } from './retries.ts';

const DEFAULTS: Settings = {
  'share.auto.offset.reset': 'earliest',
  'share.isolation.level': 'read_committed',
  'share.order': 'key',
  'share.priority.enable': 'true',
  // Workers do not get requests whose caller has stopped waiting.
  'share.expiration.enable': 'true',
};

export function configureQueueGroup(
  provisioner: Provisioner,
  group: string,
  { attempts, backoff, deadLetterTopic }: RetryOptions,
  role: 'producer' | 'worker',
): Promise<void> {
  return provisioner.configureGroup(group, async (own) => {
    // The client that sets the topic owns the dead letters and must be allowed to read the queue, so the default is left to workers.
    const fallback =
      own.get(DEAD_LETTER_TOPIC_CONFIG) ?? (role === 'worker' ? defaultDeadLetterTopic(group) : null);
    const topic = deadLetterTopic ?? fallback;
    // An operator can switch dead letters off with an empty name.
    if (topic) await provisioner.ensureDeadLetterTopic(topic);
    const keepsBackoff =
      backoff === undefined && [...own.keys()].some((name) => name.startsWith('share.retry.'));
    return {
      ...Object.fromEntries(Object.entries(DEFAULTS).filter(([name]) => !own.has(name))),
      ...(keepsBackoff ? {} : retrySettings(retryPolicy(backoff))),
      ...(attempts === undefined ? {} : { 'share.delivery.count.limit': `${attempts}` }),
      [DEAD_LETTER_TOPIC_CONFIG]: topic,
    };
  });
}

/**
 * Restores what a running worker needs: its dead-letter topic, and the settings if the cluster has lost them. Otherwise, its options are not stored
 * again, because a later deployment may have replaced them.
 */
export async function restoreQueueGroup(
  provisioner: Provisioner,
  group: string,
  options: RetryOptions,
): Promise<void> {
  let wanted: RetryOptions = {};
  await provisioner.configureGroup(group, (own) => {
    if (own.size === 0) wanted = options;
    return Promise.resolve({});
  });
  await configureQueueGroup(provisioner, group, wanted, 'worker');
}

/** A group cannot have both kinds of delays. */
function retrySettings(policy: RetryPolicy): Settings {
  const isList = policy.kind === 'list';
  return {
    'share.retry.delays': isList ? policy.delaysMs.map((ms) => `${ms}ms`).join(',') : null,
    'share.retry.backoff.ms': isList ? null : `${policy.firstMs}`,
    'share.retry.backoff.max.ms': isList ? null : `${policy.maxMs}`,
    'share.retry.backoff.multiplier': null,
  };
}
