// Every intended difference between Tidemark and Apache Kafka. The section "Differences" of
// docs/reference/kafka.md is generated from the texts, and the differential test fails for a difference that
// no match explains, and for a match that explains none.

import { match, type IntendedDifference } from './intended-difference.ts';

const FETCHED = 'Fetch.responses.partitions';
const PRODUCED = 'Produce.responses.partitionResponses';
const NUMBER = /\d+/;
const TWICE = /=twice$/;
const INVALID = 'INVALID_REQUEST';
const UNKNOWN = 'UNKNOWN_TOPIC_OR_PARTITION';

const records: readonly IntendedDifference[] = [
  {
    text: "Topics are only created on first use if `auto.create.topics.enable` is set. The default is `false` instead of `true`, unless the listeners have Kafka's names. `tidemark dev` sets it.",
  },
  {
    text: 'Metadata requests that create a topic return it at once, instead of an error that makes the client ask again.',
    matches: [match('Metadata.topics.errorCode', UNKNOWN, 'NONE', /^Metadata\/first use/)],
  },
  {
    text: '**Scheduled records**: set a header such as `tidemark.delay.ms` ([Scheduled records](../guides/scheduled-records.md)).',
  },
  {
    text: 'Producer IDs are large numbers that follow the clock. So are leader epochs after all replicas were down, and in partitions that are added to a topic. A cluster that starts from a backup therefore does not issue them twice.',
    matches: [match('Metadata.topics.partitions.leaderEpoch', '0', NUMBER, /^CreatePartitions\/topic/)],
  },
  { text: 'Retention does not delete records of open transactions, nor later ones.' },
  {
    text: 'Brokers store batches as the producer compressed them. The `compression.type` of a topic applies only to the [gRPC API](grpc.md#compression).',
  },
  {
    text: 'Clients need the message format of Kafka 0.11 or later. Older formats are rejected with INVALID_RECORD. Produce 0 to 2 get a response, where Kafka closes the connection.',
    matches: [
      match(
        'Produce',
        'connection closed',
        /present|UNKNOWN_TOPIC_OR_PARTITION|TOPIC_AUTHORIZATION_FAILED/,
        /^Produce\/obsolete/,
        [0, 2],
      ),
    ],
  },
  {
    text: "A partition rejects the first batch of a producer that it cannot have forgotten with OUT_OF_ORDER_SEQUENCE_NUMBER, unless its sequence is 0. Kafka accepts it, and then rejects the producer's earlier batches.",
    matches: [
      match(`${PRODUCED}.errorCode`, 'NONE', 'OUT_OF_ORDER_SEQUENCE_NUMBER', /^Produce\/new producer gap/),
    ],
  },
  {
    text: 'Up to four batches that are out of order behind one with a retriable error get NOT_ENOUGH_REPLICAS. Kafka returns OUT_OF_ORDER_SEQUENCE_NUMBER, after which librdkafka can store a record twice.',
  },
  {
    text: 'A batch is rejected if it has unknown attribute bits, or a positive epoch or sequence without a producer ID. Kafka ignores these fields.',
    matches: [
      match(
        `${PRODUCED}.errorCode`,
        'NONE',
        'INVALID_RECORD',
        /^Produce\/batch (unknown attribute|(sequence|epoch) without producer)/,
      ),
    ],
  },
  {
    text: 'Produce accepts several batches for a partition, any base offset, and zstd before version 7. Kafka rejects them.',
    matches: [
      match(
        `${PRODUCED}.errorCode`,
        'INVALID_RECORD',
        'NONE',
        /^Produce\/(plain two batches|batch base offset)/,
      ),
      match(`${PRODUCED}.errorCode`, 'UNSUPPORTED_COMPRESSION_TYPE', 'NONE', /^Produce\/plain zstd/, [3, 6]),
    ],
  },
  {
    text: 'If a Produce request names a partition twice, both batches are appended. Kafka drops the first one without an error.',
    matches: [
      match(
        /Fetch.responses.partitions.(highWatermark|lastStableOffset)/,
        '1',
        '2',
        /^Produce\/plain .*=twice/,
      ),
      match(`${FETCHED}.records`, 'missing', '1 -1', /^Produce\/plain .*=twice/),
    ],
  },
  {
    text: "A repeated batch of an idempotent producer gets an append time only in topics with LogAppendTime. Kafka returns the batch's own timestamp.",
    matches: [match(`${PRODUCED}.logAppendTimeMs`, '1700000000000', '-1', /^Produce\/idempotent duplicate/)],
  },
  {
    text: 'Record timestamps range from -2^52 to 2^53 - 1. Topics with LogAppendTime accept any timestamp. Other 64-bit numbers, such as committed offsets, are limited to 2^53 - 1.',
  },
  {
    text: 'ListOffsets for the largest timestamp considers only records that exist and have a timestamp. Kafka can return the offset of a deleted record.',
    matches: [
      match('ListOffsets.topics.partitions.offset', '1', '2', /^ListOffsets\/trimmed .*timestamp=-3/),
      match(
        'ListOffsets.topics.partitions.timestamp',
        '1700000000020',
        '1700000000010',
        /^ListOffsets\/trimmed .*timestamp=-3/,
      ),
      match(/ListOffsets.topics.partitions.(offset|leaderEpoch)/, '0', '-1', /^Produce\/timestamps none/),
    ],
  },
  {
    text: "Reads from followers are enabled by default, and a follower serves only consumers in its rack. If it cannot, it redirects them to the leader. Replication has its own protocol, so a Fetch with a replica ID is handled like a consumer's.",
    matches: [
      match(
        `${FETCHED}.errorCode`,
        'NOT_LEADER_OR_FOLLOWER',
        'NONE',
        /^Fetch\/records (replicaId=2|follower state)/,
      ),
    ],
  },
  {
    text: 'Tiered storage is built in and has [its own format](../operations/tiered-storage.md#differences-from-kafka). It also uploads from the active segment.',
  },
];

const REASSIGNS = /^ConsumerGroupHeartbeat\/member (rackId|serverAssignor)=/;
const RESTARTS = /^JoinGroup\/restart protocols.metadata=/;

const groups: readonly IntendedDifference[] = [
  {
    text: 'With `group.protocol=consumer` (KIP-848) and in share groups, the broker answers a heartbeat when the assignment of the member changes. So it asks for a heartbeat every 1.5 s, unless `group.consumer.heartbeat.interval.ms` or `group.share.heartbeat.interval.ms` is set explicitly. A new Java consumer gets its partitions about half a second after it has started. With Kafka, it waits for the next heartbeat of the others, up to 5 s.',
    matches: [
      match(/(Consumer|Share)GroupHeartbeat.heartbeatIntervalMs/, '5000', '1500', /./),
      match(
        /(Consumer|Share)GroupHeartbeat.heartbeatIntervalMs/,
        '0',
        '1500',
        /Heartbeat\/(.* memberEpoch=-1|static member usual)/,
      ),
    ],
  },
  {
    text: 'A member of a share group keeps its epoch while its partitions stay the same. With Kafka, every member gets each new epoch of the group.',
  },
  {
    text: 'Topic patterns of such consumers have [limits](groups.md#limits). They are normally evaluated before the first response, and match internal topics only if they contain `__`.',
  },
  {
    text: 'Such groups compute a new assignment at once when a member leaves or changes its rack or assignor. Kafka waits for the next heartbeat after a member has left, and ignores the other changes until the next rebalance.',
    matches: [
      match(
        'ConsumerGroupDescribe.groups.assignmentEpoch',
        '2',
        '3',
        /^ConsumerGroupHeartbeat\/.*member memberEpoch=-1/,
      ),
      match(
        /ConsumerGroupDescribe.groups.(groupEpoch|assignmentEpoch|members.memberEpoch)|ConsumerGroupHeartbeat.memberEpoch/,
        '2',
        '3',
        REASSIGNS,
      ),
      match(
        /(Consumer|Share)GroupHeartbeat.assignment/,
        'null',
        'present',
        /Heartbeat\/member (rackId|serverAssignor)=/,
      ),
    ],
  },
  {
    text: 'Their members are identified by member ID and epoch. The instance ID and the owned partitions are not checked in heartbeats where they have no effect. Kafka rejects a wrong instance ID, and a first heartbeat whose list of partitions is not empty.',
    matches: [
      match('ConsumerGroupHeartbeat.errorCode', 'UNKNOWN_MEMBER_ID', 'NONE', /member instanceId="~/),
      match(
        'ConsumerGroupHeartbeat.errorCode',
        INVALID,
        'NONE',
        /\/join (owned partitions|topicPartitions=null)/,
      ),
    ],
  },
  {
    text: 'A static member of a classic group that restarts with other metadata, such as another subscription, causes a rebalance. In Kafka, it keeps its old assignment.',
    matches: [
      match('JoinGroup.generationId', '1', '2', RESTARTS),
      match('JoinGroup.leader', '$memberId1', '$memberId2', RESTARTS),
      match('JoinGroup.members', 'missing', '$memberId2', RESTARTS),
      match('JoinGroup.skipAssignment', 'true', 'false', RESTARTS),
      match('DescribeGroups.groups.groupState', 'Stable', 'CompletingRebalance', RESTARTS),
      match(/DescribeGroups.groups.(protocolData|members.memberMetadata)/, /range|ff/, '""', RESTARTS),
    ],
  },
  {
    text: 'Before JoinGroup 9, a static leader that restarts is told no leader. Kafka names its previous member ID. Either way, it computes no assignment.',
    matches: [match('JoinGroup.leader', '$memberId1', '""', /^JoinGroup\/restart usual/, [5, 8])],
  },
  {
    text: 'DescribeGroups shows no assignments while a classic group waits for new ones. Kafka shows the previous ones.',
    matches: [
      match(
        'DescribeGroups.groups.members.memberAssignment',
        /[0-9a-f]+/,
        '""',
        /^JoinGroup\/(again|restart protocols)/,
      ),
    ],
  },
  {
    text: 'A rejected JoinGroup does not leave an empty group behind.',
    matches: [
      match(
        'DescribeGroups.groups.errorCode',
        'NONE',
        'GROUP_ID_NOT_FOUND',
        /^JoinGroup\/.* (protocolType=""|protocols=\[\])/,
      ),
    ],
  },
  {
    text: 'Consumer groups read a [recreated topic](groups.md#recreated-topics) from its start, whatever `auto.offset.reset` says: OffsetFetch returns 0 for it instead of -1. The same holds for a topic that is created after the group has subscribed to it by name. As in Kafka, a consumer that runs while its topic is recreated can still commit its old position. Partitions that are added to other topics are read as in Kafka: with `latest`, consumers skip the records written before they discover the partition.',
  },
  {
    text: "If the leader of a classic group assigns no partition of a subscribed topic, e.g. because it may not describe the topic, the coordinator cannot tell that topic from a missing one. After a change of the coordinator or of the topic's partition count, a group without offsets for the topic reads it from its start.",
  },
  {
    text: 'Streams groups (KIP-1071) are not supported. Kafka Streams works with its default, `group.protocol=classic`.',
  },
  {
    text: 'Share groups (KIP-932) differ in a few points. If a lock expires or a connection fails, the delivery counts only if the record was alone in its response. The records are then delivered one per response, so that one that crashes its consumer does not use up the attempts of the others. A late acknowledgement always fails with INVALID_RECORD_STATE. A failed record can be delivered again after a delay (`share.retry.delays`). A group can have `share.delivery.count.limit=1`. Only members of the group can get its records. An acknowledgement of a record that was never delivered fails with INVALID_REQUEST; Kafka returns UNKNOWN_TOPIC_OR_PARTITION instead if no member has fetched the partition from that broker. See [Share groups](../guides/share-groups.md).',
    matches: [
      match('ShareFetch.errorCode', 'NONE', 'UNKNOWN_MEMBER_ID', /^ShareFetch\/new session memberId="~/),
    ],
  },
  {
    text: 'A share group has a start offset in each partition from its first subscription on, also in an empty one, although DescribeShareGroupOffsets shows it only when the partition has had a record. Deleting offsets that a share group does not have is no error.',
    matches: [
      match(
        /DescribeShareGroupOffsets.groups.topics.partitions.(startOffset|lag)/,
        '0',
        '-1',
        /groups.topics(=null|.partitions=\[1\])/,
      ),
      match('DeleteShareGroupOffsets.responses.errorCode', UNKNOWN, 'NONE', /topic without offsets/),
    ],
  },
  {
    text: 'A negative offset in AlterShareGroupOffsets or in an acknowledgement, and an empty group ID in AddOffsetsToTxn, are rejected. Kafka accepts them.',
    matches: [
      match('AlterShareGroupOffsets.responses.partitions.errorCode', 'NONE', INVALID, /startOffset=-1/),
      match(
        /ShareAcknowledge.responses.partitions.errorCode|ShareFetch.responses.partitions.acknowledgeErrorCode/,
        'NONE',
        INVALID,
        /firstOffset=-1/,
      ),
      match('AddOffsetsToTxn.errorCode', 'NONE', 'INVALID_GROUP_ID', /groupId=""/),
    ],
  },
  {
    text: 'The first record of a classic group in `__consumer_offsets` describes its first generation. Kafka writes a record without members before that one.',
  },
];

const transactions: readonly IntendedDifference[] = [
  {
    text: 'OffsetFetch for all stable offsets also lists partitions whose only offset is in an open transaction, with UNSTABLE_OFFSET_COMMIT. Kafka leaves them out.',
    matches: [match('OffsetFetch.groups.topics', 'missing', 'orders', /^TxnOffsetCommit\/added/)],
  },
  {
    text: 'Readers of `__consumer_offsets` get the offsets of a transaction only when it has committed, as ordinary records. Kafka writes them in transactional batches.',
  },
  {
    text: 'ListTransactions rejects patterns. Its duration filter selects only unfinished transactions; Kafka also selects producers that have never begun one.',
    matches: [
      match(
        'ListTransactions.errorCode',
        /NONE|INVALID_REGULAR_EXPRESSION/,
        INVALID,
        /transactionalIdPattern="[^"]/,
      ),
      match(
        'ListTransactions.transactionStates',
        'idle $world.producerId4',
        'missing',
        /durationFilter=86400000/,
      ),
    ],
  },
  {
    text: 'WriteTxnMarkers can only abort. It ends the whole transaction and fences its producer.',
    matches: [
      match('WriteTxnMarkers.markers.topics.partitions.errorCode', 'NONE', INVALID, /transactionResult=true/),
    ],
  },
  {
    text: "DescribeProducers shows a producer's last sequence also after the end of a transaction has raised its epoch. Kafka then shows -1.",
    matches: [
      match(
        'DescribeProducers.topics.partitions.activeProducers.lastSequence',
        '-1',
        '0',
        /^DescribeProducers\/transactions/,
      ),
    ],
  },
];

const CONFIGS = /(CreateTopics.topics|DescribeConfigs.results).configs/;
const FEATURES = /ApiVersions.(supported|finalized)Features/;

const administration: readonly IntendedDifference[] = [
  {
    text: "The APIs for delegation tokens, for changing the voters, for Kafka's share coordinator and for streams groups are not offered.",
    matches: [match('ApiVersions.apiKeys', /3[89]|4[01]|8[013-9]/, 'missing', /^ApiVersions/)],
  },
  {
    text: "Kafka's features have one fixed level each, and `eligible.leader.replicas.version`, `kraft.version` and `streams.version` are not listed. The level of Tidemark's own formats is `tidemark.metadata.version`.",
    matches: [
      match(FEATURES, /(eligible.leader.replicas|kraft|streams).version/, 'missing', /^ApiVersions/),
      match(FEATURES, 'missing', 'tidemark.metadata.version', /^ApiVersions/),
      match('ApiVersions.supportedFeatures.minVersion', /0|7/, /1|2|30/, /^ApiVersions/),
      // Kafka hides features whose lowest level is 0 from this version.
      match(
        'ApiVersions.supportedFeatures',
        'missing',
        /(group|share|transaction).version/,
        /^ApiVersions/,
        [3, 3],
      ),
    ],
  },
  {
    text: 'Topics also have the settings `access.mode`, `backup.enable`, `flush.policy`, `record.id.window.ms`, `remote.upload.interval.ms`, `share.record.ttl.ms`, `share.retention.groups` and `unroutable.*`. `min.insync.replicas` has a plain default instead of a dynamic one, and `log.retention.ms` is listed as a synonym even if it is not set.',
    matches: [
      match(
        CONFIGS,
        'missing',
        /access.mode|backup.enable|unroutable.policy|unroutable.topic.name|flush.policy|record.id.window.ms|remote.upload.interval.ms|share.record.ttl.ms|share.retention.groups/,
        /^(CreateTopics|DescribeConfigs)/,
      ),
      match(
        /(CreateTopics.topics|DescribeConfigs.results).configs.configSource/,
        '3',
        '5',
        /^CreateTopics|configurationKeys=(null|\[\])/,
      ),
      match(
        'DescribeConfigs.results.configs.synonyms',
        'missing',
        'log.retention.ms',
        /includeSynonyms=true/,
      ),
    ],
  },
  {
    text: 'Settings that only Tidemark has are described as read-only, so that MirrorMaker does not copy them to Kafka. They can be altered nevertheless. AlterConfigs, which removes all other overrides, keeps them unless it names them.',
  },
  {
    text: 'The controller removes the throttle of a reassignment when it ends, so `--preserve-throttles` has no effect.',
  },
  {
    text: 'CreateTopics with `validateOnly` returns neither a topic ID nor configs.',
    matches: [
      match('CreateTopics.topics.topicId', '$id:~t', '""', /validateOnly=true/),
      match('CreateTopics.topics.configs', /[a-z0-9.]+/, 'missing', /validateOnly=true/),
    ],
  },
  {
    text: 'ListConfigResources lists what the client may see instead of requiring a permission on the cluster. It lists no loggers, and ignores unknown types.',
    matches: [
      match('ListConfigResources.errorCode', 'CLUSTER_AUTHORIZATION_FAILED', 'NONE', / denied/),
      match('ListConfigResources.errorCode', 'UNSUPPORTED_VERSION', 'NONE', /resourceTypes=\[0\]/),
      match('ListConfigResources.configResources', '1 8', 'missing', /resourceTypes=\[8?\]/),
    ],
  },
  {
    text: 'DescribeQuorum shows the `PEER` listener and the directory ID of each voter.',
    matches: [
      match('DescribeQuorum.nodes.listeners', /CONTROLLER .*/, 'missing', /^DescribeQuorum/),
      match('DescribeQuorum.nodes.listeners', 'missing', /PEER .*/, /^DescribeQuorum/),
      match(
        'DescribeQuorum.topics.partitions.currentVoters.replicaDirectoryId',
        '""',
        '$directoryId1',
        /^DescribeQuorum/,
      ),
    ],
  },
  {
    text: '`*`, prefixed ACLs and `allow.everyone.if.no.acl.found` do not allow reading internal topics. Tools that read `__consumer_offsets`, and `kafka-transactions.sh find-hanging`, need ACLs with the exact names ([Security](../operations/security.md#authorization)).',
  },
  {
    text: 'CreateAcls rejects ACLs that could never apply: other principals than `User:`, hosts that are not IP addresses, and resources and operations for delegation tokens or two-phase commit. Kafka stores them.',
    matches: [
      match(
        'CreateAcls.results.errorCode',
        'NONE',
        INVALID,
        /(resourceType=[67]|operation=1[345]|principal="Group:~ann"|host="(example.com)?")$/,
      ),
    ],
  },
  {
    text: 'AlterUserScramCredentials rejects salts of fewer than 16 or more than 128 bytes.',
    matches: [
      match('AlterUserScramCredentials.results.errorCode', 'NONE', 'UNACCEPTABLE_CREDENTIAL', /salt="ff"/),
    ],
  },
  {
    text: 'Certificates and keys are PEM files. JKS and PKCS12 are not supported (`ssl.keystore.type`, `ssl.truststore.type`).',
  },
  { text: 'GSSAPI (Kerberos) is not supported.' },
];

const BY_ID = /^Metadata\/(by ID|topic topics.topicId=)/;

const details: readonly IntendedDifference[] = [
  {
    text: 'Error messages and the descriptions of settings have other texts. Lists can have another order where the protocol defines none.',
  },
  {
    text: 'An empty string counts as missing in optional fields: instance ID, rack, assignor, the protocol in SyncGroup, and the name in DeleteTopics. Kafka takes it for a value, and mostly rejects it.',
    matches: [
      match(
        /(Heartbeat|SyncGroup|LeaveGroup.members|(Txn)?OffsetCommit.topics.partitions).errorCode/,
        'UNKNOWN_MEMBER_ID',
        'NONE',
        /groupInstanceId=""/,
      ),
      match('JoinGroup.errorCode', 'NONE', 'MEMBER_ID_REQUIRED', /groupInstanceId=""/),
      match('JoinGroup.protocolName', 'null', '""', /protocols.name=""/),
      match('SyncGroup.errorCode', 'INCONSISTENT_GROUP_PROTOCOL', 'NONE', /protocol(Type|Name)=""/),
      match(
        'ConsumerGroupHeartbeat.errorCode',
        /INVALID_REQUEST|UNSUPPORTED_ASSIGNOR/,
        'NONE',
        /(instanceId|rackId|serverAssignor)=""/,
      ),
      match(
        'DeleteTopics.responses',
        /"" .* (INVALID_REQUEST|UNKNOWN_TOPIC_OR_PARTITION)/,
        'missing',
        /topics.name=""/,
      ),
      match('DeleteTopics.responses', 'missing', /~t|null "" INVALID_REQUEST/, /topics.name=""/),
    ],
  },
  {
    text: 'Some requests that Kafka rejects are handled: special timestamps of ListOffsets and topic IDs in Metadata in versions before their introduction, a null value in AlterConfigs (the default), an empty list of assignments in CreatePartitions (none), and a repeated name in DescribeQuorum, DescribeUserScramCredentials and AlterClientQuotas (the first one counts).',
    matches: [
      match(
        'ListOffsets.topics.partitions.errorCode',
        'UNSUPPORTED_VERSION',
        'NONE',
        /timestamp=-[3-6]/,
        [1, 10],
      ),
      match(
        'Metadata.topics.errorCode',
        INVALID,
        /NONE|UNKNOWN_TOPIC_ID|INCONSISTENT_TOPIC_ID/,
        BY_ID,
        [10, 11],
      ),
      match('Metadata.topics', /"" \$id:orders INVALID_REQUEST|missing/, /missing|orders/, BY_ID, [10, 11]),
      match(/Metadata.(brokers|clusterId|controllerId)/, /missing|null|-1/, /.+/, BY_ID, [10, 11]),
      match('AlterConfigs.responses.errorCode', INVALID, 'NONE', /configs.value=null/),
      match('CreatePartitions.results.errorCode', 'INVALID_REPLICA_ASSIGNMENT', 'NONE', /assignments=\[\]/),
      match('DescribeQuorum.topics.partitions.errorCode', UNKNOWN, 'NONE', TWICE),
      match('DescribeUserScramCredentials.results.errorCode', 'DUPLICATE_RESOURCE', 'NONE', TWICE),
      match('AlterClientQuotas.entries.errorCode', INVALID, 'NONE', /entries=twice/),
    ],
  },
  {
    text: 'Metadata rejects a topic whose name and ID contradict each other, and AlterClientQuotas an entity that has a type twice. Kafka uses one of the two.',
    matches: [
      match(
        'Metadata.topics',
        /orders|missing/,
        /missing|ledger INCONSISTENT_TOPIC_ID/,
        /by ID topics.name="ledger"/,
        [12, Infinity],
      ),
      match('AlterClientQuotas.entries', /\{.*\}|missing/, /missing|\{.*\} INVALID_REQUEST/, /entity=twice/),
    ],
  },
  {
    text: 'Requests that Kafka fails with UNKNOWN_SERVER_ERROR are handled, or get a specific error. Examples are negative size limits in Fetch and unknown topic IDs in ShareFetch.',
    matches: [
      match(`${FETCHED}.errorCode`, 'UNKNOWN_SERVER_ERROR', 'NONE', /[mM]axBytes=-1/),
      match(
        /Share(Fetch|Acknowledge).errorCode/,
        'UNKNOWN_SERVER_ERROR',
        'NONE',
        /topics.topicId=|new session topics=twice/,
      ),
      match('AlterShareGroupOffsets.errorCode', 'UNKNOWN_SERVER_ERROR', 'NONE', /partitionIndex=-1/),
      match(
        'DescribeShareGroupOffsets.groups.errorCode',
        'UNKNOWN_SERVER_ERROR',
        'NONE',
        /groupId=""|partitions=\[(-1)?\]/,
      ),
      match('DescribeTopicPartitions.topics.errorCode', 'UNKNOWN_SERVER_ERROR', UNKNOWN, /name=""/),
      match('OffsetFetch.groups.errorCode', 'UNKNOWN_SERVER_ERROR', 'UNKNOWN_MEMBER_ID', /memberId=null/),
    ],
  },
  {
    text: 'Some malformed requests get another error than from Kafka: empty or invalid names and IDs in admin and offset requests, a name together with an ID in DeleteTopics, other endpoint types in DescribeCluster, and unknown special timestamps in ListOffsets. OffsetCommit before version 9 reports a share group with ILLEGAL_GENERATION instead of GROUP_ID_NOT_FOUND.',
    matches: [
      match(
        /(Incremental)?AlterConfigs.responses.errorCode/,
        /INVALID_REQUEST|INVALID_TOPIC_EXCEPTION/,
        UNKNOWN,
        /resourceName="(~not a näme)?"/,
      ),
      match(
        'AlterUserScramCredentials.results.errorCode',
        'UNACCEPTABLE_CREDENTIAL',
        'RESOURCE_NOT_FOUND',
        /deletions.name=""/,
      ),
      match('ConsumerGroupHeartbeat.errorCode', INVALID, 'UNKNOWN_MEMBER_ID', /memberId=""/, [0, 0]),
      match('CreateTopics.topics.errorCode', INVALID, 'INVALID_TOPIC_EXCEPTION', /name="__cluster_metadata"/),
      match(
        'DeleteTopics.responses.errorCode',
        INVALID,
        /INCONSISTENT_TOPIC_ID|UNKNOWN_TOPIC_ID/,
        /by ID topics.name=|topic topics.topicId=/,
      ),
      match('DeleteTopics.responses.errorCode', UNKNOWN, INVALID, /topicNames=\[""\]/),
      match('DescribeCluster.errorCode', /ERROR_11[45]/, INVALID, /endpointType=[02]/),
      match('DescribeProducers.topics.partitions.errorCode', 'INVALID_TOPIC_EXCEPTION', INVALID, /name=""/),
      match(
        'DescribeTransactions.transactionStates.errorCode',
        INVALID,
        'TRANSACTIONAL_ID_NOT_FOUND',
        /=\[""\]/,
      ),
      match('ListOffsets.topics.partitions.errorCode', 'UNSUPPORTED_VERSION', INVALID, /timestamp=-7/),
      match('Metadata.topics.errorCode', 'INVALID_TOPIC_EXCEPTION', UNKNOWN, /name=""/),
      match(
        'OffsetCommit.topics.partitions.errorCode',
        'GROUP_ID_NOT_FOUND',
        'ILLEGAL_GENERATION',
        /\/share group/,
        [8, 8],
      ),
      match(
        /Offset(Commit|Fetch.groups).topics.partitions.errorCode/,
        'UNKNOWN_TOPIC_ID',
        /UNKNOWN_TOPIC_OR_PARTITION|NONE/,
        /topicId=""/,
      ),
      match(
        'TxnOffsetCommit.topics.partitions.errorCode',
        'INVALID_PRODUCER_EPOCH',
        'INVALID_PRODUCER_ID_MAPPING',
        /producerEpoch=-1/,
      ),
    ],
  },
  {
    text: 'If a request names something twice, the response can list it once where Kafka lists it twice, or the other way around. A response has at most 16 repeated results.',
    matches: [
      match(
        /(CreateTopics.topics|CreatePartitions.results|DeleteTopics.responses|AlterClientQuotas.entries)/,
        'missing',
        /.* INVALID_REQUEST/,
        /(topics|topicNames|entries)=twice|by name and by ID/,
      ),
      match('DeleteTopics.responses.topicId', '$id:~t', '""', /by name and by ID/),
      match('DeleteAcls.filterResults.matchingAcls', /2 ~t .*/, 'missing', TWICE),
      match(/Alter(PartitionReassignments|ShareGroupOffsets).responses.partitions/, '0', 'missing', TWICE),
      // The partitions of a topic that is named twice are listed under one name.
      match(
        /(AlterPartitionReassignments.responses|ElectLeaders.replicaElectionResults|(DescribeProducers|OffsetFetch(.groups)?|OffsetForLeaderEpoch).topics)/,
        /scratch|ledger|orders|\$id:orders/,
        'missing',
        /topic(s|Partitions)=twice/,
      ),
      match(
        /(DescribeProducers|OffsetFetch(.groups)?|OffsetForLeaderEpoch|DescribeShareGroupOffsets.groups).topics.partitions|ElectLeaders.*.partitionResult|AddPartitionsToTxn.*.resultsByPartition/,
        'missing',
        /0|0 ELECTION_NOT_NEEDED/,
        TWICE,
      ),
    ],
  },
  {
    text: 'Entries without results can be present where Kafka leaves them out, or the other way around: topics without partitions, and the items of a request that has failed as a whole.',
    matches: [
      match(
        /(AlterPartitionReassignments|AlterShareGroupOffsets).responses|ElectLeaders.replicaElectionResults|(DescribeProducers|OffsetFetch(.groups)?|OffsetForLeaderEpoch).topics/,
        /scratch|ledger|orders|\$id:orders/,
        'missing',
        /\.partition(s|Indexes)=\[\]/,
      ),
      match(
        /(OffsetCommit|OffsetDelete|TxnOffsetCommit).topics|AddPartitionsToTxn.resultsByTransaction.topicResults/,
        'missing',
        /scratch|orders|\$id:orders/,
        /\.partitions=\[\]/,
      ),
      match('WriteTxnMarkers.markers', 'missing', '$producerId1', /topics=\[\]/),
      match('ElectLeaders.replicaElectionResults', /\w+/, 'missing', /topicPartitions=null/),
      match(
        /AlterPartitionReassignments.responses|ListPartitionReassignments.topics|DescribeUserScramCredentials.results/,
        /scratch|orders|"" CLUSTER_AUTHORIZATION_FAILED/,
        'missing',
        / denied/,
      ),
      match('UpdateFeatures.results', 'missing', /.* INVALID_UPDATE_VERSION/, /^UpdateFeatures/, [0, 1]),
      match('DescribeQuorum.nodes', 'missing', '1', /^DescribeQuorum\/metadata topics/),
    ],
  },
  {
    text: 'A DescribeTopicPartitions cursor beyond the last partition of a topic continues with the next topic. Kafka returns another cursor first.',
    matches: [
      match('DescribeTopicPartitions.topics', 'missing', 'scratch', /cursor.partitionIndex=2147483647/),
      match('DescribeTopicPartitions.nextCursor', 'present', 'null', /cursor.partitionIndex=2147483647/),
    ],
  },
  {
    text: "Fields without a meaning can have other values: those next to an error, the leader in responses of share groups that name none, and the leader epoch of a missing offset. Fetch reports a partition's offsets also with OFFSET_OUT_OF_RANGE and epoch errors.",
    matches: [
      // Kafka has -1 in these fields only next to an error.
      match(
        /Fetch.responses.partitions.(highWatermark|lastStableOffset|logStartOffset)/,
        '-1',
        NUMBER,
        /^Fetch\/(trimmed|zstd|records .*(fetchOffset|Epoch|epoch))/,
      ),
      match(`${FETCHED}.abortedTransactions`, 'null', '[]', /^Fetch\/(trimmed|zstd .*fetchOffset=[2-5])/),
      match(
        `${FETCHED}.abortedTransactions`,
        '[]',
        'null',
        /^Fetch\/records (denied|topics.(topic|topicId|partitions.partition)=)/,
      ),
      match(
        `${PRODUCED}.logStartOffset`,
        '0',
        '-1',
        /^Produce\/(rejected|batch (no record|control|producer without)|idempotent .*(gap|older)|in a transaction batch outside)/,
      ),
      match(
        /DescribeQuorum.topics.partitions.(leaderId|leaderEpoch|highWatermark)/,
        '0',
        '-1',
        /topicName=|partitionIndex=/,
      ),
      match(
        'DescribeTopicPartitions.topics.topicAuthorizedOperations',
        '3576',
        '-2147483648',
        /topics.name="~/,
      ),
      match(
        /Share(Fetch|Acknowledge).responses.partitions.currentLeader.leader(Id|Epoch)/,
        '0',
        '-1',
        /^Share(Fetch|Acknowledge)/,
      ),
      match(
        'DescribeShareGroupOffsets.groups.topics.partitions.leaderEpoch',
        '0',
        '-1',
        /^(Describe|Delete)ShareGroupOffsets/,
      ),
      match(
        'OffsetFetch.groups.topics.partitions.committedLeaderEpoch',
        '-2',
        '-1',
        /committedLeaderEpoch=-2/,
      ),
    ],
  },
];

/** By the heading in docs/reference/kafka.md. */
export const intendedDifferences: Readonly<Record<string, readonly IntendedDifference[]>> = {
  'Topics and records': records,
  Groups: groups,
  Transactions: transactions,
  'Administration and security': administration,
  'Details of the protocol': details,
};
