// The settings of single groups in the metadata, for the coordinator.

import {
  groupConfigOf,
  parseOffsetReset,
  type BrokerConfig,
  type ConfigOverrides,
  type OffsetReset,
} from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import type { GroupSettings, MemberSettings } from '@tidemark/group';

/**
 * Returns a function that looks up a group's own session timeout and heartbeat interval in the latest
 * metadata. Most groups have no settings of their own, which takes only one lookup.
 */
export function memberOverrides(image: () => MetadataImage): NonNullable<GroupSettings['overrides']> {
  return (groupId, isShare) => {
    const configs = image().groupConfigs(groupId);
    return configs.size === 0 ? undefined : overridesIn(configs, isShare ? 'share' : 'consumer');
  };
}

function overridesIn(configs: ConfigOverrides, type: 'share' | 'consumer'): Partial<MemberSettings> {
  const sessionTimeoutMs = configs.get(`${type}.session.timeout.ms`);
  const heartbeatIntervalMs = configs.get(`${type}.heartbeat.interval.ms`);
  return {
    ...(sessionTimeoutMs !== undefined && { sessionTimeoutMs: Number(sessionTimeoutMs) }),
    ...(heartbeatIntervalMs !== undefined && { heartbeatIntervalMs: Number(heartbeatIntervalMs) }),
  };
}

/** Where a share group starts in partitions that exist when it subscribes to them. */
export function shareOffsetResetPolicy(
  config: BrokerConfig,
  configs: ConfigOverrides,
): { readonly reset: OffsetReset; readonly isCommitted: boolean } {
  const group = groupConfigOf(config, configs);
  return {
    reset: parseOffsetReset(group.get('share.auto.offset.reset')) ?? { kind: 'latest' },
    isCommitted: group.get('share.isolation.level') === 'read_committed',
  };
}
