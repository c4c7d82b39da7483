// All types of metadata records. A type that is not listed here cannot be written or read.

export { cluster, featureLevel, snapshotHeader } from './cluster.ts';
export { brokerChange, brokerConfig, registerBroker, unregisterBroker } from './broker.ts';
export { deletedTopic, removeDeletedTopic, removeTopic, topic, topicConfig } from './topic.ts';
export { removeUnroutableTarget, unroutableTarget } from './topic.ts';
export { deadLetterOwner, groupConfig, removeDeadLetterOwner } from './group.ts';
export { missedDeletion, partition, partitionChange } from './partition.ts';
export { namespace, namespaceUser, removeNamespace, removeNamespaceUser } from './namespace.ts';
export { queue, removeQueue } from './queue.ts';
export { producerIds } from './producer-ids.ts';
export { previousScramCredential, removeScramCredential, scramCredential } from './access.ts';
export { acl, removeAcl } from './access.ts';
export { clientQuota, ipQuota } from './access.ts';
export { binding, removeBinding, removeGroupBindings } from './binding.ts';
export {
  remoteLog,
  remoteTopic,
  removeRemoteTopic,
  removeRetiredPrefix,
  retiredPrefix,
} from './remote-log.ts';
export { backup, clusterRestore, removeBackup, restoredPartition } from './backup.ts';
