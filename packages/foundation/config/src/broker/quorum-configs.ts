// Settings of the metadata quorum, the metadata log, broker sessions and leader election. Names and defaults
// are those of Kafka's QuorumConfig, KRaftConfigs and ServerConfigs. Settings that Kafka does not have are
// marked as `own`.

import { boolean, int, list, long, type ConfigValue } from '../descriptor.ts';
import { checkBootstrapServers, checkVoters } from './quorum-voters.ts';

const MIB = 1_048_576;

const votersCheck = (value: ConfigValue) => checkVoters(value as readonly string[]);

const quorumSpecs = {
  'controller.quorum.voters': list([], {
    check: votersCheck,
    doc: 'The initial voters of the metadata quorum, as `id@host:port` with the address of the PEER listener. Use an odd number of voters, at most 9. If empty, this node is the only voter. After the first start, the metadata log determines the voters. A controller that is not listed joins as an observer; make it a voter with `tidemark quorum add-voter`. Nodes without the controller role use the list to find the quorum.',
  }),
  'controller.quorum.bootstrap.servers': list([], {
    check: (value) => checkBootstrapServers(value as readonly string[]),
    doc: 'Like controller.quorum.voters, but as `host:port`: a starting node asks each address for its node ID. List every initial voter with an address of its own. It has no effect if controller.quorum.voters is set.',
  }),
  'controller.quorum.election.timeout.ms': int(1000, {
    min: 1,
    unit: 'ms',
    doc: 'How long a voter waits for a message from the leader before it starts an election. A random delay of up to the same length is added. The leader sends five heartbeats in this time. If the host of the leader refuses connections, the election starts after one missed heartbeat. A broker whose host refuses connections is fenced after half of this time, or after 500 ms if that is shorter.',
  }),
  'controller.quorum.fetch.timeout.ms': int(2000, {
    min: 1,
    unit: 'ms',
    doc: 'A leader resigns if a majority of the voters has not responded for this time.',
  }),
  'controller.quorum.append.linger.ms': int(25, {
    unit: 'ms',
    doc: 'How long to collect metadata records so that one fsync writes several of them. This delay applies only while other records are being written; an idle quorum writes immediately.',
  }),
  'controller.quorum.request.timeout.ms': int(2000, {
    min: 1,
    unit: 'ms',
    doc: 'How long a node waits for a response from another node before it retries.',
  }),
  'controller.quorum.retry.backoff.ms': int(20, {
    min: 1,
    unit: 'ms',
    doc: 'How long a node waits before it retries a failed request to another node.',
  }),
  'controller.quorum.preferred.leader': int(-1, {
    min: -1,
    own: true,
    doc: 'The node ID of the voter that should lead the quorum. Any other leader transfers leadership to it once it has caught up. -1: no preference.',
  }),
};

const metadataLogSpecs = {
  'metadata.log.segment.bytes': int(1024 * MIB, {
    min: MIB,
    unit: 'bytes',
    doc: 'The maximum size of a segment of the metadata log. When it is reached, the log starts a new segment.',
  }),
  'metadata.log.max.record.bytes.between.snapshots': long(20 * MIB, {
    min: 1,
    unit: 'bytes',
    doc: 'A snapshot of the metadata is taken after this many bytes of new metadata records.',
  }),
  'metadata.log.max.snapshot.interval.ms': long(3_600_000, {
    unit: 'ms',
    doc: 'The maximum time between two snapshots if there are new metadata records. 0: only metadata.log.max.record.bytes.between.snapshots applies.',
  }),
  'metadata.max.retention.bytes': long(100 * MIB, {
    min: -1,
    noLimit: -1,
    unit: 'bytes',
    doc: 'The maximum size of the metadata log. When it is exceeded, the oldest segments that a snapshot covers are deleted. -1: no limit.',
  }),
  'metadata.max.retention.ms': long(604_800_000, {
    min: -1,
    noLimit: -1,
    unit: 'ms',
    doc: 'How long to keep segments of the metadata log that a snapshot covers. -1 keeps them forever.',
  }),
};

const membershipSpecs = {
  'broker.heartbeat.interval.ms': int(2000, {
    min: 1,
    unit: 'ms',
    doc: 'How often a broker sends a heartbeat to the controller.',
  }),
  'broker.session.timeout.ms': int(9000, {
    min: 1,
    unit: 'ms',
    doc: 'A broker that sends no heartbeat for this time is fenced, and other brokers take over its partitions.',
  }),
  'broker.unreachable.timeout.ms': int(1200, {
    own: true,
    unit: 'ms',
    doc: 'If most of the nodes that monitor a broker, and at least two, get no response from it for this time, the controller fences it before its session expires. Nodes probe each other six times in this period. If a broker pauses for longer, for example for garbage collection, its leaders move to other brokers. 0 disables this.',
  }),
  'disk.hang.timeout.ms': int(5000, {
    own: true,
    unit: 'ms',
    doc: 'A disk hangs if it makes no progress with an operation for this time. The node then reports that it is not alive. If other nodes with working disks can take over, it gives up its partitions and the controller role until the disk works again. It does that after 40 % of this time if the disk completes no sync at all. An idle node tests its disk ten times in this period. 0 disables this.',
  }),
  'controlled.shutdown.enable': boolean(true, {
    doc: 'Whether a broker transfers leadership of its partitions to other brokers before it stops.',
  }),
  'controlled.shutdown.timeout.ms': int(30_000, {
    own: true,
    unit: 'ms',
    doc: 'How long a stopping broker waits for other brokers to take over leadership of its partitions.',
  }),
};

const leadershipSpecs = {
  'unclean.leader.election.enable': boolean(false, {
    topicOverride: 'unclean.leader.election.enable',
    dynamic: true,
    doc: 'Whether a replica that is not in sync can become leader if no in-sync replica is available. Acknowledged records may then be lost.',
  }),
  'auto.replica.repair.enable': boolean(true, {
    own: true,
    dynamic: true,
    doc: 'Whether the controller replaces the replicas of absent brokers, moves replicas to new brokers, and raises the internal topics to their replication factor. Each broker sends and receives at most 50 MiB per second for that, in addition to new records, unless leader.replication.throttled.rate and follower.replication.throttled.rate are set.',
  }),
  'auto.replica.repair.delay.ms': int(900_000, {
    own: true,
    dynamic: true,
    min: 1,
    unit: 'ms',
    doc: 'How long a broker must be stopped or fenced before the controller replaces its replicas. It should be longer than a restart takes. The time starts again when another controller becomes active.',
  }),
  'auto.replica.repair.min.free.bytes': long(100 * 1024 * MIB, {
    own: true,
    dynamic: true,
    min: 0,
    unit: 'bytes',
    doc: 'The disk space that a repair leaves free on a broker, but at most 10 % of the disk. A copy begins only if 1.5 times as much is free.',
  }),
  'auto.leader.rebalance.enable': boolean(true, {
    doc: 'Whether the controller regularly moves leadership back to the preferred leaders.',
  }),
  'leader.imbalance.check.interval.seconds': long(300, {
    min: 1,
    doc: 'How often the controller checks whether to move leadership back to the preferred leaders, in seconds.',
  }),
  'leader.imbalance.per.broker.percentage': int(10, {
    doc: 'The maximum leader imbalance per broker: the percentage of partitions with this broker as preferred leader that other brokers lead. Above this value, the controller moves leadership back to the broker.',
  }),
};

/** Part of the node's settings in `broker-configs.ts`. */
export const clusterSpecs = { ...quorumSpecs, ...metadataLogSpecs, ...membershipSpecs, ...leadershipSpecs };
