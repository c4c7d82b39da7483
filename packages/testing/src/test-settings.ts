// Default broker settings for tests: short timeouts, and no delays for syncing disks or for additional group
// members.
import { FAST_FAILOVER } from '@tidemark/launcher';

export const testSettings: Readonly<Record<string, string>> = {
  'cluster.id': 'test',
  'logging.level': 'warn',
  // A killed broker is replaced within 1 s. An isolated or frozen one is replaced when its session expires.
  ...FAST_FAILOVER,
  // The data is removed after the test, so it does not have to survive a crash of the machine. It still
  // survives a killed broker.
  'flush.policy': 'os',
  // Assigns partitions to the first member of a group without delay.
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '100',
  // Internal topics get a single partition, because they are created on first use, and the first group has to
  // wait for that.
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};
