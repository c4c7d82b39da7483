// Finds settings that differ between nodes. With such differences, the result of a request depends on the
// broker that serves it, and can change after a failover.

import type { BrokerConfig } from '@tidemark/config';
import {
  COMPARED_SETTINGS,
  differsIn,
  isClientListener,
  NOT_REPORTED,
  protocolSetting,
  safestDefaults,
  settingText,
  type BrokerSettings,
} from '@tidemark/controller';
import { groupBy, type BrokerId } from '@tidemark/core';
import { listed, type HealthInputs, type HealthReason } from './health-reason.ts';
import type { NodeReport } from './node-report.ts';

/**
 * The settings that must be equal on all nodes. Paths and memory limits are left out because they may depend
 * on the machine, and secrets because they must never be sent.
 */
const SHARED_SETTINGS = [
  'authorizer.class.name',
  'allow.everyone.if.no.acl.found',
  'super.users',
  'sasl.enabled.mechanisms',
  'sasl.oauthbearer.expected.audience',
  'sasl.oauthbearer.expected.issuer',
  'sasl.oauthbearer.sub.claim.name',
  'ssl.client.auth',
  'ssl.principal.mapping.rules',
  'client.http.enable',
  'client.http.allowed.origins',
  'auto.create.topics.enable',
  'delete.topic.enable',
  'num.partitions',
  'default.replication.factor',
  'min.insync.replicas',
  'unclean.leader.election.enable',
  'auto.replica.repair.enable',
  'auto.replica.repair.delay.ms',
  'auto.replica.repair.min.free.bytes',
  'flush.policy',
  'message.max.bytes',
  'compression.type',
  'log.cleanup.policy',
  'log.retention.ms',
  'log.retention.bytes',
  'log.message.timestamp.type',
  'log.message.timestamp.before.max.ms',
  'log.message.timestamp.after.max.ms',
  'producer.id.expiration.ms',
  'offsets.retention.minutes',
  'group.min.session.timeout.ms',
  'group.max.session.timeout.ms',
  'group.share.delivery.count.limit',
  'group.share.record.lock.duration.ms',
  'transaction.max.timeout.ms',
  'transaction.two.phase.commit.enable',
  'remote.log.storage.url',
  'broker.session.timeout.ms',
] as const;

export function sharedSettings(config: BrokerConfig): NodeReport['settings'] {
  return SHARED_SETTINGS.map((name) => ({ name, value: settingText(config, name) }));
}

/** The settings of a report, with the security protocols of its listeners. */
const reportedSettings = ({ settings, listeners }: NodeReport): NodeReport['settings'] => [
  ...settings,
  ...listeners
    .filter(({ name }) => name !== 'CONSOLE')
    .map(({ name, securityProtocol }) => ({ name: protocolSetting(name), value: securityProtocol })),
];

/** The settings by which the controller judges a broker of 0.1.0, which tells them only in its report. */
export function settingsOfFirstRelease(report: NodeReport): BrokerSettings {
  const reported = new Map(reportedSettings(report).map(({ name, value }) => [name, value]));
  const protocols = report.listeners
    .filter(({ name }) => isClientListener(name))
    .map(({ name }) => protocolSetting(name));
  return new Map(
    [...COMPARED_SETTINGS, ...protocols].map((name) => [name, reported.get(name) ?? NOT_REPORTED]),
  );
}

/**
 * Warns about settings that differ between brokers, or between nodes without the broker role. The warning
 * omits the values, because reading settings requires a different permission than reading the cluster's
 * health.
 */
export function settingReasons({ image, reports = [] }: HealthInputs): HealthReason[] {
  const overruled = safestDefaults(image).filter((each) => each.overruled.length > 0);
  // `fitnessReasons` says more about these.
  const isExplained = (name: string, ids: readonly number[]): boolean =>
    ids.every((id) => image.broker(id) !== undefined) &&
    (overruled.some((each) => each.name === name) ||
      ids.some((id) => differsIn(image, id as BrokerId, name)));
  const byRole = groupBy(reports, ({ nodeId }) => image.broker(nodeId) !== undefined);
  return [...byRole.values()].flatMap((peers) => {
    const settings = peers.flatMap((report) =>
      reportedSettings(report).map((setting) => ({ ...setting, nodeId: report.nodeId })),
    );
    const differences = [...groupBy(settings, ({ name }) => name)].flatMap(([name, all]) => {
      const [usual = [], ...others] = [...groupBy(all, ({ value }) => value).values()]
        .map((same) => same.map(({ nodeId }) => nodeId))
        .sort((one, other) => other.length - one.length);
      const odd = others.flat();
      return odd.length === 0 || isExplained(name, [...usual, ...odd]) ? [] : [{ name, usual, odd }];
    });
    return [...groupBy(differences, ({ odd }) => odd.join()).values()].map((found): HealthReason => {
      const [{ usual, odd }] = found;
      return {
        severity: 'warning',
        what: 'differing-settings',
        detail: `settings that must agree differ between ${listed('node', odd)} and ${listed('node', usual)}: ${found.map(({ name }) => name).join(', ')}`,
        remedy:
          'compare the values on these nodes; until they are the same, the result of a request depends on the node that serves it',
        command: 'tidemark server --print-config',
      };
    });
  });
}
