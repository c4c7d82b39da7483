// The settings of a node that the reference shows first, by task. Each has the reason to change it. Their
// defaults and descriptions come from the tables in src/.
export const mainSettings = {
  'Choose the durability': {
    'default.replication.factor':
      'Each new topic gets this many copies of its records. Three copies let you lose one node and keep writing.',
    'min.insync.replicas':
      'A write with `acks=all` needs this many replicas. Raise it for more copies, at the price of refusing writes sooner.',
    'flush.policy':
      'Set `os` for faster writes without fsync, if you can accept losing records when all replicas lose power.',
    'unclean.leader.election.enable':
      'Enable it only where an offline partition is worse than the loss of acknowledged records.',
    'broker.rack':
      'Name the zone of each broker, so that the replicas of a partition are placed in different zones.',
  },
  'Form a cluster': {
    'cluster.id': 'Set the same name on all nodes, so that a node cannot join the wrong cluster.',
    'node.id': 'Give each node its own number, and never change it.',
    'process.roles':
      'Set `broker` on the nodes that you add after the first three, which are enough as controllers.',
    'controller.quorum.voters': 'List the controllers on all nodes, so that the nodes find each other.',
    listeners: 'Choose the interfaces and ports of the node, or add a listener for Kafka clients.',
    'advertised.listeners':
      'Set the addresses at which clients and other nodes reach this node, for example from outside a container.',
    'log.dirs': 'Point it to a persistent disk. All data of the node is stored there.',
  },
  'Size topics and keep their data': {
    'num.partitions':
      'Raise it if new topics need more consumers, since each partition has one consumer per group.',
    'log.retention.ms': 'Choose how long records stay. It must exceed the longest outage of a consumer.',
    'log.retention.bytes':
      'Limit the size of each partition, so that a burst of records cannot fill the disk.',
    'message.max.bytes': 'Raise it if producers get MESSAGE_TOO_LARGE from a broker.',
    'remote.log.storage.url':
      'Name a bucket to get [backups](../operations/backup.md) and [tiered storage](../operations/tiered-storage.md).',
  },
  'Secure a cluster': {
    'listener.security.protocol.map':
      'Require TLS or passwords on each listener that others can reach ([Security](../operations/security.md)).',
    'ssl.keystore.location': 'Name the PEM file with the certificate of this node.',
    'ssl.truststore.location':
      'Name the PEM file with the authority that has signed the certificates of the other nodes.',
    'authorizer.class.name': 'Set it to enforce ACLs, so that each user can do only what you have allowed.',
    'super.users': 'Name the administrators, to whom ACLs do not apply.',
  },
};
