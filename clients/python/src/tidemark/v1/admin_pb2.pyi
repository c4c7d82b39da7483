from tidemark.v1 import types_pb2 as _types_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

CONSUMER_GROUP_STATE_EMPTY: ConsumerGroupState
CONSUMER_GROUP_STATE_REBALANCING: ConsumerGroupState
CONSUMER_GROUP_STATE_STABLE: ConsumerGroupState
CONSUMER_GROUP_STATE_UNSPECIFIED: ConsumerGroupState
DESCRIPTOR: _descriptor.FileDescriptor
QUEUE_OVERFLOW_DEAD_LETTER: QueueOverflow
QUEUE_OVERFLOW_REJECT: QueueOverflow
QUEUE_OVERFLOW_UNSPECIFIED: QueueOverflow
TOPIC_EDGE_EARLIEST: TopicEdge
TOPIC_EDGE_LATEST: TopicEdge
TOPIC_EDGE_UNSPECIFIED: TopicEdge

class AddPartitionsRequest(_message.Message):
    __slots__ = ["topic", "total_count"]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    TOTAL_COUNT_FIELD_NUMBER: _ClassVar[int]
    topic: str
    total_count: int
    def __init__(self, topic: _Optional[str] = ..., total_count: _Optional[int] = ...) -> None: ...

class AddPartitionsResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class AlterConfigRequest(_message.Message):
    __slots__ = ["configs", "group", "remove_configs", "topic"]
    class ConfigsEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CONFIGS_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    REMOVE_CONFIGS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    configs: _containers.ScalarMap[str, str]
    group: str
    remove_configs: _containers.RepeatedScalarFieldContainer[str]
    topic: str
    def __init__(self, topic: _Optional[str] = ..., group: _Optional[str] = ..., configs: _Optional[_Mapping[str, str]] = ..., remove_configs: _Optional[_Iterable[str]] = ...) -> None: ...

class AlterConfigResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class AlterQueueRequest(_message.Message):
    __slots__ = ["options", "queue"]
    OPTIONS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    options: QueueOptions
    queue: str
    def __init__(self, queue: _Optional[str] = ..., options: _Optional[_Union[QueueOptions, _Mapping]] = ...) -> None: ...

class AlterQueueResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class ConsumerGroupMember(_message.Message):
    __slots__ = ["client_id", "host", "instance_id", "member_id"]
    CLIENT_ID_FIELD_NUMBER: _ClassVar[int]
    HOST_FIELD_NUMBER: _ClassVar[int]
    INSTANCE_ID_FIELD_NUMBER: _ClassVar[int]
    MEMBER_ID_FIELD_NUMBER: _ClassVar[int]
    client_id: str
    host: str
    instance_id: str
    member_id: str
    def __init__(self, member_id: _Optional[str] = ..., instance_id: _Optional[str] = ..., client_id: _Optional[str] = ..., host: _Optional[str] = ...) -> None: ...

class CreateTopicRequest(_message.Message):
    __slots__ = ["configs", "partition_count", "replication_factor", "topic"]
    class ConfigsEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CONFIGS_FIELD_NUMBER: _ClassVar[int]
    PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FACTOR_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    configs: _containers.ScalarMap[str, str]
    partition_count: int
    replication_factor: int
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition_count: _Optional[int] = ..., replication_factor: _Optional[int] = ..., configs: _Optional[_Mapping[str, str]] = ...) -> None: ...

class CreateTopicResponse(_message.Message):
    __slots__ = ["partition_count", "replication_factor", "topic_id"]
    PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FACTOR_FIELD_NUMBER: _ClassVar[int]
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    partition_count: int
    replication_factor: int
    topic_id: str
    def __init__(self, topic_id: _Optional[str] = ..., partition_count: _Optional[int] = ..., replication_factor: _Optional[int] = ...) -> None: ...

class DeclareQueueRequest(_message.Message):
    __slots__ = ["adopt", "options", "partition_count", "process_age_ms", "queue", "replication_factor"]
    ADOPT_FIELD_NUMBER: _ClassVar[int]
    OPTIONS_FIELD_NUMBER: _ClassVar[int]
    PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
    PROCESS_AGE_MS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FACTOR_FIELD_NUMBER: _ClassVar[int]
    adopt: bool
    options: QueueOptions
    partition_count: int
    process_age_ms: int
    queue: str
    replication_factor: int
    def __init__(self, queue: _Optional[str] = ..., options: _Optional[_Union[QueueOptions, _Mapping]] = ..., partition_count: _Optional[int] = ..., replication_factor: _Optional[int] = ..., process_age_ms: _Optional[int] = ..., adopt: bool = ...) -> None: ...

class DeclareQueueResponse(_message.Message):
    __slots__ = ["created"]
    CREATED_FIELD_NUMBER: _ClassVar[int]
    created: bool
    def __init__(self, created: bool = ...) -> None: ...

class DeleteConsumerGroupRequest(_message.Message):
    __slots__ = ["group"]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    group: str
    def __init__(self, group: _Optional[str] = ...) -> None: ...

class DeleteConsumerGroupResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class DeleteQueueRequest(_message.Message):
    __slots__ = ["queue", "queue_id"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    QUEUE_ID_FIELD_NUMBER: _ClassVar[int]
    queue: str
    queue_id: str
    def __init__(self, queue: _Optional[str] = ..., queue_id: _Optional[str] = ...) -> None: ...

class DeleteQueueResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class DeleteTopicRequest(_message.Message):
    __slots__ = ["topic", "topic_id"]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    topic: str
    topic_id: str
    def __init__(self, topic: _Optional[str] = ..., topic_id: _Optional[str] = ...) -> None: ...

class DeleteTopicResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class DescribeConfigRequest(_message.Message):
    __slots__ = ["group", "names", "topic"]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    NAMES_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    group: str
    names: _containers.RepeatedScalarFieldContainer[str]
    topic: str
    def __init__(self, topic: _Optional[str] = ..., group: _Optional[str] = ..., names: _Optional[_Iterable[str]] = ...) -> None: ...

class DescribeConfigResponse(_message.Message):
    __slots__ = ["configs"]
    class ConfigsEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: DescribedConfig
        def __init__(self, key: _Optional[str] = ..., value: _Optional[_Union[DescribedConfig, _Mapping]] = ...) -> None: ...
    CONFIGS_FIELD_NUMBER: _ClassVar[int]
    configs: _containers.MessageMap[str, DescribedConfig]
    def __init__(self, configs: _Optional[_Mapping[str, DescribedConfig]] = ...) -> None: ...

class DescribeConsumerGroupRequest(_message.Message):
    __slots__ = ["group"]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    group: str
    def __init__(self, group: _Optional[str] = ...) -> None: ...

class DescribeConsumerGroupResponse(_message.Message):
    __slots__ = ["members", "partitions", "state"]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    members: _containers.RepeatedCompositeFieldContainer[ConsumerGroupMember]
    partitions: _containers.RepeatedCompositeFieldContainer[PartitionProgress]
    state: ConsumerGroupState
    def __init__(self, state: _Optional[_Union[ConsumerGroupState, str]] = ..., members: _Optional[_Iterable[_Union[ConsumerGroupMember, _Mapping]]] = ..., partitions: _Optional[_Iterable[_Union[PartitionProgress, _Mapping]]] = ...) -> None: ...

class DescribeQueueRequest(_message.Message):
    __slots__ = ["queue"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    queue: str
    def __init__(self, queue: _Optional[str] = ...) -> None: ...

class DescribeQueueResponse(_message.Message):
    __slots__ = ["queue"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    queue: DescribedQueue
    def __init__(self, queue: _Optional[_Union[DescribedQueue, _Mapping]] = ...) -> None: ...

class DescribeTopicRequest(_message.Message):
    __slots__ = ["topic"]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    topic: str
    def __init__(self, topic: _Optional[str] = ...) -> None: ...

class DescribeTopicResponse(_message.Message):
    __slots__ = ["partitions", "topic_id"]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    partitions: _containers.RepeatedCompositeFieldContainer[DescribedPartition]
    topic_id: str
    def __init__(self, topic_id: _Optional[str] = ..., partitions: _Optional[_Iterable[_Union[DescribedPartition, _Mapping]]] = ...) -> None: ...

class DescribedConfig(_message.Message):
    __slots__ = ["overridden", "value"]
    OVERRIDDEN_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    overridden: bool
    value: str
    def __init__(self, value: _Optional[str] = ..., overridden: bool = ...) -> None: ...

class DescribedPartition(_message.Message):
    __slots__ = ["end_offset", "error", "in_sync_replicas", "leader", "partition", "replicas", "start_offset"]
    END_OFFSET_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    IN_SYNC_REPLICAS_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    START_OFFSET_FIELD_NUMBER: _ClassVar[int]
    end_offset: int
    error: _types_pb2.ItemError
    in_sync_replicas: _containers.RepeatedScalarFieldContainer[int]
    leader: int
    partition: int
    replicas: _containers.RepeatedScalarFieldContainer[int]
    start_offset: int
    def __init__(self, partition: _Optional[int] = ..., leader: _Optional[int] = ..., replicas: _Optional[_Iterable[int]] = ..., in_sync_replicas: _Optional[_Iterable[int]] = ..., start_offset: _Optional[int] = ..., end_offset: _Optional[int] = ..., error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ...) -> None: ...

class DescribedQueue(_message.Message):
    __slots__ = ["options", "partition_count", "queue", "queue_id", "replication_factor"]
    OPTIONS_FIELD_NUMBER: _ClassVar[int]
    PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    QUEUE_ID_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FACTOR_FIELD_NUMBER: _ClassVar[int]
    options: QueueOptions
    partition_count: int
    queue: str
    queue_id: str
    replication_factor: int
    def __init__(self, queue: _Optional[str] = ..., queue_id: _Optional[str] = ..., partition_count: _Optional[int] = ..., replication_factor: _Optional[int] = ..., options: _Optional[_Union[QueueOptions, _Mapping]] = ...) -> None: ...

class ListConsumerGroupsRequest(_message.Message):
    __slots__ = ["page_size", "page_token", "prefix"]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    page_size: int
    page_token: str
    prefix: str
    def __init__(self, prefix: _Optional[str] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ...) -> None: ...

class ListConsumerGroupsResponse(_message.Message):
    __slots__ = ["groups", "next_page_token"]
    GROUPS_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    groups: _containers.RepeatedCompositeFieldContainer[ListedConsumerGroup]
    next_page_token: str
    def __init__(self, groups: _Optional[_Iterable[_Union[ListedConsumerGroup, _Mapping]]] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class ListQueuesRequest(_message.Message):
    __slots__ = ["page_size", "page_token", "prefix"]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    page_size: int
    page_token: str
    prefix: str
    def __init__(self, prefix: _Optional[str] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ...) -> None: ...

class ListQueuesResponse(_message.Message):
    __slots__ = ["next_page_token", "queues"]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    next_page_token: str
    queues: _containers.RepeatedCompositeFieldContainer[DescribedQueue]
    def __init__(self, queues: _Optional[_Iterable[_Union[DescribedQueue, _Mapping]]] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class ListTopicsRequest(_message.Message):
    __slots__ = ["page_size", "page_token", "prefix"]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    page_size: int
    page_token: str
    prefix: str
    def __init__(self, prefix: _Optional[str] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ...) -> None: ...

class ListTopicsResponse(_message.Message):
    __slots__ = ["next_page_token", "topics"]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    next_page_token: str
    topics: _containers.RepeatedCompositeFieldContainer[ListedTopic]
    def __init__(self, topics: _Optional[_Iterable[_Union[ListedTopic, _Mapping]]] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class ListedConsumerGroup(_message.Message):
    __slots__ = ["group", "state"]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    group: str
    state: ConsumerGroupState
    def __init__(self, group: _Optional[str] = ..., state: _Optional[_Union[ConsumerGroupState, str]] = ...) -> None: ...

class ListedTopic(_message.Message):
    __slots__ = ["partition_count", "topic", "topic_id"]
    PARTITION_COUNT_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    TOPIC_ID_FIELD_NUMBER: _ClassVar[int]
    partition_count: int
    topic: str
    topic_id: str
    def __init__(self, topic: _Optional[str] = ..., topic_id: _Optional[str] = ..., partition_count: _Optional[int] = ...) -> None: ...

class PartitionProgress(_message.Message):
    __slots__ = ["committed_offset", "end_offset", "error", "lag", "member_id", "partition", "topic"]
    COMMITTED_OFFSET_FIELD_NUMBER: _ClassVar[int]
    END_OFFSET_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    LAG_FIELD_NUMBER: _ClassVar[int]
    MEMBER_ID_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    committed_offset: int
    end_offset: int
    error: _types_pb2.ItemError
    lag: int
    member_id: str
    partition: int
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., member_id: _Optional[str] = ..., committed_offset: _Optional[int] = ..., end_offset: _Optional[int] = ..., lag: _Optional[int] = ..., error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ...) -> None: ...

class QueueBacklogLimit(_message.Message):
    __slots__ = ["bytes", "jobs", "overflow"]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    OVERFLOW_FIELD_NUMBER: _ClassVar[int]
    bytes: int
    jobs: int
    overflow: QueueOverflow
    def __init__(self, jobs: _Optional[int] = ..., bytes: _Optional[int] = ..., overflow: _Optional[_Union[QueueOverflow, str]] = ...) -> None: ...

class QueueBackoff(_message.Message):
    __slots__ = ["delays_ms", "initial_ms"]
    DELAYS_MS_FIELD_NUMBER: _ClassVar[int]
    INITIAL_MS_FIELD_NUMBER: _ClassVar[int]
    delays_ms: _containers.RepeatedScalarFieldContainer[int]
    initial_ms: int
    def __init__(self, initial_ms: _Optional[int] = ..., delays_ms: _Optional[_Iterable[int]] = ...) -> None: ...

class QueueFinishedRetention(_message.Message):
    __slots__ = ["age_ms", "bytes"]
    AGE_MS_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    age_ms: int
    bytes: int
    def __init__(self, age_ms: _Optional[int] = ..., bytes: _Optional[int] = ...) -> None: ...

class QueueOptions(_message.Message):
    __slots__ = ["attempts", "backoff", "deduplication_window_ms", "jitter", "keep_finished", "max_active", "max_backlog", "paused", "rate_limit"]
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    BACKOFF_FIELD_NUMBER: _ClassVar[int]
    DEDUPLICATION_WINDOW_MS_FIELD_NUMBER: _ClassVar[int]
    JITTER_FIELD_NUMBER: _ClassVar[int]
    KEEP_FINISHED_FIELD_NUMBER: _ClassVar[int]
    MAX_ACTIVE_FIELD_NUMBER: _ClassVar[int]
    MAX_BACKLOG_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    RATE_LIMIT_FIELD_NUMBER: _ClassVar[int]
    attempts: int
    backoff: QueueBackoff
    deduplication_window_ms: int
    jitter: float
    keep_finished: QueueFinishedRetention
    max_active: int
    max_backlog: QueueBacklogLimit
    paused: bool
    rate_limit: QueueRateLimit
    def __init__(self, attempts: _Optional[int] = ..., backoff: _Optional[_Union[QueueBackoff, _Mapping]] = ..., rate_limit: _Optional[_Union[QueueRateLimit, _Mapping]] = ..., max_backlog: _Optional[_Union[QueueBacklogLimit, _Mapping]] = ..., max_active: _Optional[int] = ..., deduplication_window_ms: _Optional[int] = ..., paused: bool = ..., jitter: _Optional[float] = ..., keep_finished: _Optional[_Union[QueueFinishedRetention, _Mapping]] = ...) -> None: ...

class QueueRateLimit(_message.Message):
    __slots__ = ["max", "per_ms"]
    MAX_FIELD_NUMBER: _ClassVar[int]
    PER_MS_FIELD_NUMBER: _ClassVar[int]
    max: int
    per_ms: int
    def __init__(self, max: _Optional[int] = ..., per_ms: _Optional[int] = ...) -> None: ...

class ResetConsumerGroupRequest(_message.Message):
    __slots__ = ["edge", "group", "offsets", "timestamp_ms", "topic"]
    EDGE_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    edge: TopicEdge
    group: str
    offsets: ResetOffsets
    timestamp_ms: int
    topic: str
    def __init__(self, group: _Optional[str] = ..., topic: _Optional[str] = ..., edge: _Optional[_Union[TopicEdge, str]] = ..., timestamp_ms: _Optional[int] = ..., offsets: _Optional[_Union[ResetOffsets, _Mapping]] = ...) -> None: ...

class ResetConsumerGroupResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class ResetOffsets(_message.Message):
    __slots__ = ["by_partition"]
    class ByPartitionEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    BY_PARTITION_FIELD_NUMBER: _ClassVar[int]
    by_partition: _containers.ScalarMap[int, int]
    def __init__(self, by_partition: _Optional[_Mapping[int, int]] = ...) -> None: ...

class QueueOverflow(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class ConsumerGroupState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class TopicEdge(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
