// The settings of a node (`tidemark server`). Names and defaults are Kafka's, except where Kafka's defaults
// can lose data (default.replication.factor, min.insync.replicas, flush.policy, auto.create.topics.enable) or
// memory use would be unbounded. The table contains only settings that have an effect; kafka-settings.ts has
// Kafka's other ones.

import { MAX_INT32 } from '@tidemark/core';
import type { Config } from '../config.ts';
import { boolean, double, int, list, long, oneOf, string, type ConfigValue } from '../descriptor.ts';
import { aliasSpecs } from '../kafka/alias-configs.ts';
import { NO_LIMIT } from '../no-limit.ts';
import { securitySpecs } from '../security/security-configs.ts';
import { consoleSpecs } from './console-configs.ts';
import { groupSpecs } from './group-configs.ts';
import { hostSpecs } from './host-configs.ts';
import { httpSpecs } from './http-configs.ts';
import { checkListeners } from './listeners.ts';
import { objectStoreSpecs } from './object-store-configs.ts';
import { clusterSpecs } from './quorum-configs.ts';
import { shareSpecs } from './share-configs.ts';
import { tieringSpecs } from './tiering-configs.ts';
import { transactionSpecs } from './transaction-configs.ts';

const DAY_MS = 86_400_000;
const MIB = 1_048_576;

const listenerCheck = (value: ConfigValue) => checkListeners(value as readonly string[]);

const nodeSpecs = {
  'node.id': int(1, {
    doc: 'The ID of this node, unique in the cluster. Do not change it once the node has data.',
  }),
  'process.roles': list(['broker', 'controller'], {
    values: ['broker', 'controller'],
    doc: 'The roles of this process. A `broker` stores partitions and serves clients. A `controller` manages the cluster metadata together with the other controllers. Every node keeps a copy of the metadata.',
  }),
  'cluster.id': string('', {
    own: true,
    doc: 'The ID of the cluster that this node belongs to. A single-node cluster generates one on its first start; set the same ID on all nodes of a larger cluster. A node does not start with the data of another cluster.',
  }),
  'broker.rack': string('', {
    doc: 'The location of this node, such as a rack or an availability zone. Replicas of a partition are spread across racks, and consumers with the same client.rack read from this node.',
  }),
  ...hostSpecs,
  ...consoleSpecs,
  ...httpSpecs,
  listeners: list(['CLIENT://0.0.0.0:9290', 'PEER://0.0.0.0:9291', 'HTTP://0.0.0.0:9292'], {
    check: listenerCheck,
    doc: 'The addresses to listen on, as `NAME://host:port`. CLIENT serves Tidemark clients (gRPC, and the HTTP API with `client.http.enable`), KAFKA clients that use the Kafka protocol, PEER other nodes, HTTP metrics and health checks, and CONSOLE the web console. A node in a cluster or with a console needs PEER. KAFKA and CONSOLE require the broker role. On a controller that is not a broker, CLIENT serves quorum and admin commands. Name additional client listeners CLIENT_<SUFFIX> or KAFKA_<SUFFIX>. Listeners with other names, such as PLAINTEXT, serve Kafka clients. Use host 127.0.0.1 to accept only local connections, 0.0.0.0 for all interfaces, and port 0 for any free port.',
  }),
  'advertised.listeners': list([], {
    check: listenerCheck,
    doc: 'The addresses that clients and other nodes use to connect, by listener name. Set them if the addresses in `listeners` are not reachable from outside, for example in a container. By default, the address in `listeners` is advertised, or the host name of the machine if the listener is bound to all interfaces. Port 0 stands for the actual port.',
  }),
  'controller.listener.names': list([], {
    doc: 'For configurations of Kafka: the name of the listener that serves as PEER. If it is set, all other names except HTTP, CONSOLE, GRPC and GRPC_<SUFFIX> serve Kafka clients, even CLIENT. See docs/guides/migrating-from-kafka.md.',
  }),
  'inter.broker.listener.name': string('', {
    doc: 'For configurations of Kafka: a broker without a controller listener opens PEER on the host of this listener. Brokers always replicate on PEER. If this listener is secured, PEER must use TLS.',
  }),
  'log.dirs': list(['tidemark-data'], {
    doc: 'The directory for partitions and metadata, relative to the working directory. This version supports only one.',
  }),
  'logging.level': oneOf(['trace', 'debug', 'info', 'warn', 'error', 'fatal'], 'info', {
    own: true,
    doc: 'The lowest severity that the node writes to its own log (JSON lines on stderr).',
  }),
  'metrics.max.partitions': int(10_000, {
    own: true,
    doc: 'The maximum number of replicas on this node for which `/metrics` has per-partition metrics. If there are more, it has only totals. The same number limits the groups and committed offsets that it shows; groups without members are omitted first. Set it to 0 to keep scrapes small.',
  }),
};

const topicDefaultSpecs = {
  'num.partitions': int(1, {
    min: 1,
    doc: 'The number of partitions of a new topic if the request does not specify it.',
  }),
  'default.replication.factor': int(3, {
    min: 1,
    max: 32767,
    derivedDefault: '3, or the number of brokers on different hosts if there are fewer',
    doc: 'The replication factor of a new topic if the request does not specify it. If you set this and the cluster has fewer brokers, creating the topic fails.',
  }),
  'min.insync.replicas': int(2, {
    min: 1,
    topicOverride: 'min.insync.replicas',
    dynamic: true,
    derivedDefault: '2 if the replication factor is 3 or more, otherwise 1',
    doc: 'The number of in-sync replicas, including the leader, that must have a batch before it is acknowledged with acks=all. If the partition has fewer replicas, all of them are required.',
  }),
  'delete.topic.enable': boolean(true, {
    doc: 'Whether topics can be deleted. Set it on all nodes.',
  }),
  'auto.create.topics.enable': boolean(false, {
    derivedDefault: '`false`, or `true` as in Kafka if the listeners have Kafka’s names',
    doc: 'Whether producing to a topic that does not exist creates it. Disabled by default, so that a misspelled topic name causes an error.',
  }),
  'state.max.bytes': long(1440 * MIB, {
    min: 32 * 1024,
    unit: 'bytes',
    own: true,
    doc: 'The memory for stored state: metadata, replicas, groups, offsets, transactional IDs, share partitions, schedules, job IDs and producers. A sixth of it is reserved for producers. When 85 % of the rest is in use, new entries are rejected with POLICY_VIOLATION. Job IDs can take at most half of it. The default is at most three eighths of the heap.',
  }),
};

const logSpecs = {
  'log.segment.bytes': int(1024 * MIB, {
    min: MIB,
    unit: 'bytes',
    topicOverride: 'segment.bytes',
    dynamic: true,
    doc: 'The maximum size of a log segment. When it is reached, the log starts a new segment. Retention deletes whole segments only.',
  }),
  'log.roll.ms': long(7 * DAY_MS, {
    min: 1,
    unit: 'ms',
    topicOverride: 'segment.ms',
    dynamic: true,
    doc: 'The age at which the log starts a new segment even if the current one is not full. For compacted topics, this also happens if no new records arrive.',
  }),
  'log.retention.ms': long(7 * DAY_MS, {
    min: -1,
    noLimit: -1,
    unit: 'ms',
    topicOverride: 'retention.ms',
    dynamic: true,
    doc: 'How long to keep records; -1 keeps them forever. A segment is deleted when all of its records are older than this. The age of records without a timestamp (-1) starts when they are written to this broker.',
  }),
  'log.retention.bytes': long(NO_LIMIT, {
    min: -1,
    noLimit: -1,
    anyNegative: true,
    unit: 'bytes',
    topicOverride: 'retention.bytes',
    dynamic: true,
    doc: 'The maximum size of a partition. When it is exceeded, the oldest segments are deleted. -1: no limit.',
  }),
  'log.retention.check.interval.ms': long(300_000, {
    min: 1,
    unit: 'ms',
    doc: 'How often to check for segments that can be deleted.',
  }),
  'log.segment.delete.delay.ms': long(60_000, {
    unit: 'ms',
    topicOverride: 'file.delete.delay.ms',
    dynamic: true,
    doc: 'How long to keep the files of a deleted segment or partition on disk. They are renamed first.',
  }),
  'log.cleanup.policy': list(['delete'], {
    values: ['delete', 'compact'],
    topicOverride: 'cleanup.policy',
    dynamic: true,
    doc: 'What to do with old records: `delete` removes them according to the retention settings, `compact` keeps the last record of each key, `delete,compact` does both, and an empty list keeps all records. Compacted topics reject records without a key.',
  }),
  'log.cleaner.enable': boolean(true, {
    doc: 'Whether to clean compacted topics. If disabled, they grow without limit.',
  }),
  'log.cleaner.dedupe.buffer.size': long(128 * MIB, {
    min: 64 * 1024,
    max: 4095 * MIB,
    unit: 'bytes',
    doc: 'Memory with which the cleaner finds replaced records. It needs one bit for each record, and 27 bytes for each key that was written since the last cleaning, whatever its length. If the keys do not fit, the cleaner writes 20 bytes for each record to a temporary file beside the log. The cleaner of the internal topics gets an eighth of this memory, and that of the other topics the rest. The default is lower if the node has little memory.',
  }),
  'log.cleaner.io.max.bytes.per.second': double(NO_LIMIT, {
    min: 1,
    doc: 'The maximum rate at which the cleaner reads and writes, in bytes per second. Lower it if cleaning slows down clients. The internal topics have their own cleaner, with the same limit.',
  }),
  'log.cleaner.backoff.ms': long(15_000, {
    dynamic: true,
    min: 1,
    unit: 'ms',
    doc: 'How long the cleaner waits before it checks again if there is nothing to clean.',
  }),
  'log.cleaner.min.cleanable.ratio': double(0.5, {
    min: 0,
    max: 1,
    topicOverride: 'min.cleanable.dirty.ratio',
    dynamic: true,
    doc: 'The minimum fraction of a compacted log that must be uncleaned before the log is cleaned. A lower value saves disk space but cleans more often.',
  }),
  'log.cleaner.delete.retention.ms': long(DAY_MS, {
    unit: 'ms',
    topicOverride: 'delete.retention.ms',
    dynamic: true,
    doc: 'How long to keep a tombstone after it was first cleaned; 9223372036854775807 keeps tombstones forever. A consumer that reads from the beginning must reach the end within this time to see all deletions.',
  }),
  'log.cleaner.min.compaction.lag.ms': long(0, {
    unit: 'ms',
    topicOverride: 'min.compaction.lag.ms',
    dynamic: true,
    doc: 'The minimum time that a record stays in the log before it can be compacted.',
  }),
  'log.cleaner.max.compaction.lag.ms': long(NO_LIMIT, {
    min: 1,
    unit: 'ms',
    topicOverride: 'max.compaction.lag.ms',
    dynamic: true,
    doc: 'The maximum time that a record stays in the log without being compacted. At this age, the active segment is closed even if no new records arrive, and the log is cleaned regardless of the cleanable ratio.',
  }),
  'flush.policy': oneOf(['ack', 'os'], 'ack', {
    own: true,
    topicOverride: 'flush.policy',
    dynamic: true,
    doc: 'When a batch counts as stored on a replica. `ack`: after an fsync, so that with acks=all the batch is on disk on every in-sync replica. `os`: when it is in the page cache, as in Kafka; it may be lost if all replicas lose power at the same time.',
  }),
  'log.flush.interval.messages': long(NO_LIMIT, {
    min: 1,
    unit: 'messages',
    topicOverride: 'flush.messages',
    dynamic: true,
    doc: 'With flush.policy=os, the number of records after which the log is flushed to disk.',
  }),
  'log.flush.interval.ms': long(NO_LIMIT, {
    unit: 'ms',
    topicOverride: 'flush.ms',
    dynamic: true,
    doc: 'With flush.policy=os, the maximum time before a record is flushed to disk.',
  }),
  'log.flush.offset.checkpoint.interval.ms': long(60_000, {
    min: 1,
    unit: 'ms',
    doc: 'How often to save the recovery point of each log. After a crash, only the log after this point is checked.',
  }),
  'log.index.interval.bytes': int(4096, {
    unit: 'bytes',
    topicOverride: 'index.interval.bytes',
    dynamic: true,
    doc: 'The number of bytes in the log between two index entries.',
  }),
  'log.index.size.max.bytes': int(10 * MIB, {
    min: 4,
    unit: 'bytes',
    topicOverride: 'segment.index.bytes',
    dynamic: true,
    doc: 'The maximum size of an index. When it is reached, the log starts a new segment.',
  }),
  'message.max.bytes': int(1_048_588, {
    unit: 'bytes',
    topicOverride: 'max.message.bytes',
    dynamic: true,
    doc: 'The maximum size of a record batch after compression.',
  }),
  'max.inflated.batch.bytes': int(64 * MIB, {
    min: 1024,
    unit: 'bytes',
    own: true,
    doc: 'The maximum size of a record batch after decompression, and of all compressed batches that a request has for one partition. Larger batches are rejected; stored batches stay readable. The default is lower if the node has little memory.',
  }),
  'compression.type': oneOf(['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'], 'producer', {
    topicOverride: 'compression.type',
    dynamic: true,
    doc: 'The compression of the records and jobs that clients send with the public gRPC API. With `producer`, they are not compressed. Batches of Kafka clients and of the Node client always keep the compression of their producer.',
  }),
  'log.message.timestamp.type': oneOf(['CreateTime', 'LogAppendTime'], 'CreateTime', {
    topicOverride: 'message.timestamp.type',
    dynamic: true,
    doc: 'Whether records have the time that the producer set (`CreateTime`) or the time when the leader appended them (`LogAppendTime`).',
  }),
  'log.message.timestamp.before.max.ms': long(NO_LIMIT, {
    unit: 'ms',
    topicOverride: 'message.timestamp.before.max.ms',
    dynamic: true,
    doc: 'With CreateTime, how far the timestamp of a record may be in the past.',
  }),
  'log.message.timestamp.after.max.ms': long(3_600_000, {
    unit: 'ms',
    topicOverride: 'message.timestamp.after.max.ms',
    dynamic: true,
    doc: 'With CreateTime, how far the timestamp of a record may be in the future.',
  }),
  'producer.id.expiration.ms': int(DAY_MS, {
    min: 1,
    unit: 'ms',
    dynamic: true,
    doc: 'How long a partition keeps the state of an idempotent producer after its last batch.',
  }),
};

const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';

const replicationSpecs = {
  'replica.lag.time.max.ms': long(30_000, {
    min: 100,
    unit: 'ms',
    doc: 'A follower that has not caught up with the leader for this time is removed from the in-sync replicas. So is one that has delayed all writes by over a second for half of this time, if enough other followers are much faster.',
  }),
  'replica.fetch.max.bytes': int(MIB, {
    min: 1024,
    unit: 'bytes',
    doc: 'The maximum number of bytes that a leader reads from one partition for a follower at a time. A larger batch is still sent.',
  }),
  'replica.fetch.response.max.bytes': int(4 * MIB, {
    min: 1024,
    unit: 'bytes',
    doc: 'The size at which a leader sends a message with batches to a follower, for all partitions together. At least two such messages can be in transit.',
  }),
  'replica.fetch.wait.max.ms': int(500, {
    min: 10,
    max: 60_000,
    unit: 'ms',
    doc: 'How often a leader and a follower send a keep-alive message if they have nothing else to send. After four intervals without a message, they reconnect.',
  }),
  'replica.fetch.backoff.ms': int(1000, {
    unit: 'ms',
    doc: 'How long a follower waits before it retries a partition that its leader rejected or that it could not write.',
  }),
  'replica.selector.class': oneOf(
    [RACK_AWARE_SELECTOR, 'org.apache.kafka.common.replica.LeaderSelector'],
    RACK_AWARE_SELECTOR,
    {
      doc: 'Which replica serves a consumer that sets client.rack. With `RackAwareReplicaSelector`, an in-sync replica with the same broker.rack does, if there is one. With `LeaderSelector`, the leader always does, which is the default in Kafka.',
    },
  ),
  'replica.high.watermark.checkpoint.interval.ms': long(5000, {
    min: 1,
    unit: 'ms',
    doc: 'How often to save the high watermarks to disk.',
  }),
  'broker.drained': boolean(false, {
    dynamic: true,
    own: true,
    doc: 'Whether this broker is drained for maintenance. A drained broker leads a partition only if no other in-sync replica can, and gets no new replicas while enough other brokers are registered. Set it at run time with `tidemark broker drain`.',
  }),
  'leader.replication.throttled.rate': long(NO_LIMIT, {
    min: 1,
    unit: 'bytes',
    dynamic: true,
    doc: 'The maximum rate, in bytes per second, at which this broker sends data to followers for the replicas in leader.replication.throttled.replicas of all topics. Set it during a reassignment to protect client traffic.',
  }),
  'follower.replication.throttled.rate': long(NO_LIMIT, {
    min: 1,
    unit: 'bytes',
    dynamic: true,
    doc: 'The maximum rate, in bytes per second, at which this broker fetches data from leaders for the replicas in follower.replication.throttled.replicas of all topics. Set it during a reassignment to protect client traffic.',
  }),
};

const networkSpecs = {
  'socket.request.max.bytes': int(100 * MIB, {
    min: 1024,
    unit: 'bytes',
    doc: 'The maximum size of a request. Larger requests are rejected before they are read. The default is lower if the node has little memory.',
  }),
  'client.heap.max.bytes': long(1024 * MIB, {
    min: MIB,
    unit: 'bytes',
    own: true,
    doc: "The heap for the connections, calls and streams of all clients. When it is used up, calls wait, and after a second the node ends the largest call of the client that uses the most (docs/operations/memory.md). The default is at most a third of the heap's old generation, or up to 208 MiB on a small node.",
  }),
  'client.buffer.max.bytes': long(512 * MIB, {
    min: MIB,
    unit: 'bytes',
    own: true,
    doc: 'The memory outside the heap for the requests and responses of all clients. A shortage is resolved as for client.heap.max.bytes. The default is lower if the node has little memory.',
  }),
  'fetch.max.bytes': int(55 * MIB, {
    min: 1024,
    unit: 'bytes',
    doc: 'The maximum size of a fetch response, even if the client asks for more. The first batch is always returned, so that the consumer can make progress. The default is lower if the node has little memory.',
  }),
  'max.incremental.fetch.session.cache.slots': int(1000, {
    doc: 'The maximum number of fetch sessions of Kafka clients. With a session, consumers do not repeat all their partitions in every request. Others name them each time. 0 disables fetch sessions.',
  }),
  'max.connections': int(10_000, {
    dynamic: true,
    min: 1,
    doc: 'The maximum number of connections per listener. Additional connections are closed immediately.',
  }),
  'max.connections.per.ip': int(MAX_INT32, {
    dynamic: true,
    min: 1,
    doc: 'The maximum number of connections from one IP address per listener. Additional connections are closed immediately.',
  }),
  'connections.max.idle.ms': long(600_000, {
    min: 1,
    unit: 'ms',
    doc: 'Connections with no active call for this time are closed.',
  }),
};

export const brokerSpecs = {
  ...nodeSpecs,
  ...aliasSpecs,
  ...clusterSpecs,
  ...topicDefaultSpecs,
  ...logSpecs,
  ...replicationSpecs,
  ...groupSpecs,
  ...shareSpecs,
  ...tieringSpecs,
  ...transactionSpecs,
  ...objectStoreSpecs,
  ...networkSpecs,
  ...securitySpecs,
};
export type BrokerSpecs = typeof brokerSpecs;
export type BrokerConfig = Config<BrokerSpecs>;
