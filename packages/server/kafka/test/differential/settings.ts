// The settings and users of both brokers. All other settings have each broker's default.

export const CLUSTER_ID = 'ZGlmZmVyZW50aWFsLXRlcw';
export const GUEST_PASSWORD = 'guest-password';
/** The message of SASL/PLAIN. */
export const GUEST_LOGIN = `\0guest\0${GUEST_PASSWORD}`;

export const commonSettings: Readonly<Record<string, string>> = {
  'node.id': '1',
  'auto.create.topics.enable': 'true',
  'super.users': 'User:ANONYMOUS',
  'sasl.enabled.mechanisms': 'PLAIN',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
  // Members must outlast the run without heartbeats.
  'group.consumer.session.timeout.ms': '1800000',
  'group.share.session.timeout.ms': '1800000',
};
