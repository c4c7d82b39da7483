from tidemark.v1 import types_pb2 as _types_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
GAP_REASON_DELETED: GapReason
GAP_REASON_TRUNCATED: GapReason
GAP_REASON_UNSPECIFIED: GapReason

class AssignedPartitions(_message.Message):
    __slots__ = ["positions"]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    positions: _containers.RepeatedCompositeFieldContainer[RecordPosition]
    def __init__(self, positions: _Optional[_Iterable[_Union[RecordPosition, _Mapping]]] = ...) -> None: ...

class AttemptBegun(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class AttemptDelay(_message.Message):
    __slots__ = ["delay_ms"]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    delay_ms: int
    def __init__(self, delay_ms: _Optional[int] = ...) -> None: ...

class AttemptReport(_message.Message):
    __slots__ = ["attempt", "begun", "delivery_id", "failed", "postponed", "timed_out"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    BEGUN_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    POSTPONED_FIELD_NUMBER: _ClassVar[int]
    TIMED_OUT_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    begun: AttemptBegun
    delivery_id: bytes
    failed: AttemptDelay
    postponed: AttemptDelay
    timed_out: AttemptDelay
    def __init__(self, delivery_id: _Optional[bytes] = ..., attempt: _Optional[int] = ..., begun: _Optional[_Union[AttemptBegun, _Mapping]] = ..., failed: _Optional[_Union[AttemptDelay, _Mapping]] = ..., postponed: _Optional[_Union[AttemptDelay, _Mapping]] = ..., timed_out: _Optional[_Union[AttemptDelay, _Mapping]] = ...) -> None: ...

class CaughtUp(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class CommitTransactionRequest(_message.Message):
    __slots__ = ["consumed", "sequence", "writes"]
    CONSUMED_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    WRITES_FIELD_NUMBER: _ClassVar[int]
    consumed: ConsumedRecords
    sequence: TransactionSequence
    writes: _containers.RepeatedCompositeFieldContainer[TopicRecords]
    def __init__(self, writes: _Optional[_Iterable[_Union[TopicRecords, _Mapping]]] = ..., consumed: _Optional[_Union[ConsumedRecords, _Mapping]] = ..., sequence: _Optional[_Union[TransactionSequence, _Mapping]] = ...) -> None: ...

class CommitTransactionResponse(_message.Message):
    __slots__ = ["duplicate", "receipts"]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    RECEIPTS_FIELD_NUMBER: _ClassVar[int]
    duplicate: bool
    receipts: _containers.RepeatedCompositeFieldContainer[RecordReceipt]
    def __init__(self, duplicate: bool = ..., receipts: _Optional[_Iterable[_Union[RecordReceipt, _Mapping]]] = ...) -> None: ...

class ConsumeJoin(_message.Message):
    __slots__ = ["count_attempts", "group", "held_delivery_ids", "liveness", "max_message_bytes", "max_unacknowledged", "max_unacknowledged_bytes", "member", "min_unacknowledged", "partition_timeout_ms", "paused", "processed_delivery_ids", "processing_timeout_ms", "resume_timeout_ms", "resume_token", "start", "stream_number", "topics"]
    COUNT_ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    HELD_DELIVERY_IDS_FIELD_NUMBER: _ClassVar[int]
    LIVENESS_FIELD_NUMBER: _ClassVar[int]
    MAX_MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    MAX_UNACKNOWLEDGED_BYTES_FIELD_NUMBER: _ClassVar[int]
    MAX_UNACKNOWLEDGED_FIELD_NUMBER: _ClassVar[int]
    MEMBER_FIELD_NUMBER: _ClassVar[int]
    MIN_UNACKNOWLEDGED_FIELD_NUMBER: _ClassVar[int]
    PARTITION_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    PROCESSED_DELIVERY_IDS_FIELD_NUMBER: _ClassVar[int]
    PROCESSING_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    STREAM_NUMBER_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    count_attempts: bool
    group: str
    held_delivery_ids: _containers.RepeatedScalarFieldContainer[bytes]
    liveness: _types_pb2.Liveness
    max_message_bytes: int
    max_unacknowledged: int
    max_unacknowledged_bytes: int
    member: str
    min_unacknowledged: int
    partition_timeout_ms: int
    paused: _containers.RepeatedCompositeFieldContainer[ConsumerPartition]
    processed_delivery_ids: _containers.RepeatedScalarFieldContainer[bytes]
    processing_timeout_ms: int
    resume_timeout_ms: int
    resume_token: bytes
    start: StartPosition
    stream_number: int
    topics: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, group: _Optional[str] = ..., topics: _Optional[_Iterable[str]] = ..., start: _Optional[_Union[StartPosition, _Mapping]] = ..., resume_token: _Optional[bytes] = ..., processed_delivery_ids: _Optional[_Iterable[bytes]] = ..., max_unacknowledged: _Optional[int] = ..., max_unacknowledged_bytes: _Optional[int] = ..., processing_timeout_ms: _Optional[int] = ..., member: _Optional[str] = ..., max_message_bytes: _Optional[int] = ..., liveness: _Optional[_Union[_types_pb2.Liveness, _Mapping]] = ..., held_delivery_ids: _Optional[_Iterable[bytes]] = ..., min_unacknowledged: _Optional[int] = ..., resume_timeout_ms: _Optional[int] = ..., stream_number: _Optional[int] = ..., paused: _Optional[_Iterable[_Union[ConsumerPartition, _Mapping]]] = ..., count_attempts: bool = ..., partition_timeout_ms: _Optional[int] = ...) -> None: ...

class ConsumeRecordsRequest(_message.Message):
    __slots__ = ["acknowledge", "attempt", "heartbeat", "join", "pause", "release"]
    ACKNOWLEDGE_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    JOIN_FIELD_NUMBER: _ClassVar[int]
    PAUSE_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    acknowledge: DeliveryIds
    attempt: AttemptReport
    heartbeat: _types_pb2.Heartbeat
    join: ConsumeJoin
    pause: ConsumerPartitions
    release: DeliveryIds
    def __init__(self, join: _Optional[_Union[ConsumeJoin, _Mapping]] = ..., acknowledge: _Optional[_Union[DeliveryIds, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ..., release: _Optional[_Union[DeliveryIds, _Mapping]] = ..., pause: _Optional[_Union[ConsumerPartitions, _Mapping]] = ..., attempt: _Optional[_Union[AttemptReport, _Mapping]] = ...) -> None: ...

class ConsumeRecordsResponse(_message.Message):
    __slots__ = ["acknowledged", "assigned", "attempt_stored", "caught_up", "gap", "heartbeat", "joined", "lost", "recalled", "records", "revoked", "topic_deleted", "warning"]
    ACKNOWLEDGED_FIELD_NUMBER: _ClassVar[int]
    ASSIGNED_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_STORED_FIELD_NUMBER: _ClassVar[int]
    CAUGHT_UP_FIELD_NUMBER: _ClassVar[int]
    GAP_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    JOINED_FIELD_NUMBER: _ClassVar[int]
    LOST_FIELD_NUMBER: _ClassVar[int]
    RECALLED_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    REVOKED_FIELD_NUMBER: _ClassVar[int]
    TOPIC_DELETED_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    acknowledged: DeliveryIds
    assigned: AssignedPartitions
    attempt_stored: AttemptReport
    caught_up: CaughtUp
    gap: RecordGap
    heartbeat: _types_pb2.Heartbeat
    joined: ConsumerJoined
    lost: LostDeliveries
    recalled: ConsumerPartitions
    records: ReceivedRecords
    revoked: RevokedPartitions
    topic_deleted: TopicDeleted
    warning: _types_pb2.ItemError
    def __init__(self, joined: _Optional[_Union[ConsumerJoined, _Mapping]] = ..., records: _Optional[_Union[ReceivedRecords, _Mapping]] = ..., assigned: _Optional[_Union[AssignedPartitions, _Mapping]] = ..., revoked: _Optional[_Union[RevokedPartitions, _Mapping]] = ..., acknowledged: _Optional[_Union[DeliveryIds, _Mapping]] = ..., lost: _Optional[_Union[LostDeliveries, _Mapping]] = ..., caught_up: _Optional[_Union[CaughtUp, _Mapping]] = ..., gap: _Optional[_Union[RecordGap, _Mapping]] = ..., topic_deleted: _Optional[_Union[TopicDeleted, _Mapping]] = ..., warning: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ..., recalled: _Optional[_Union[ConsumerPartitions, _Mapping]] = ..., attempt_stored: _Optional[_Union[AttemptReport, _Mapping]] = ...) -> None: ...

class ConsumedRecords(_message.Message):
    __slots__ = ["delivery_ids", "resume_token"]
    DELIVERY_IDS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    delivery_ids: _containers.RepeatedScalarFieldContainer[bytes]
    resume_token: bytes
    def __init__(self, resume_token: _Optional[bytes] = ..., delivery_ids: _Optional[_Iterable[bytes]] = ...) -> None: ...

class ConsumerJoined(_message.Message):
    __slots__ = ["counts_attempts", "resume_token"]
    COUNTS_ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    counts_attempts: bool
    resume_token: bytes
    def __init__(self, resume_token: _Optional[bytes] = ..., counts_attempts: bool = ...) -> None: ...

class ConsumerPartition(_message.Message):
    __slots__ = ["partition", "topic"]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    partition: int
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ...) -> None: ...

class ConsumerPartitions(_message.Message):
    __slots__ = ["partitions"]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    partitions: _containers.RepeatedCompositeFieldContainer[ConsumerPartition]
    def __init__(self, partitions: _Optional[_Iterable[_Union[ConsumerPartition, _Mapping]]] = ...) -> None: ...

class DeliveryIds(_message.Message):
    __slots__ = ["delivery_ids"]
    DELIVERY_IDS_FIELD_NUMBER: _ClassVar[int]
    delivery_ids: _containers.RepeatedScalarFieldContainer[bytes]
    def __init__(self, delivery_ids: _Optional[_Iterable[bytes]] = ...) -> None: ...

class Earliest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class Latest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class LostDeliveries(_message.Message):
    __slots__ = ["delivery_ids", "error"]
    DELIVERY_IDS_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    delivery_ids: _containers.RepeatedScalarFieldContainer[bytes]
    error: _types_pb2.ItemError
    def __init__(self, delivery_ids: _Optional[_Iterable[bytes]] = ..., error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ...) -> None: ...

class NewRecord(_message.Message):
    __slots__ = ["delay_ms", "deliver_at_ms", "headers", "id", "key", "timestamp_ms", "value"]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    DELIVER_AT_MS_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    delay_ms: int
    deliver_at_ms: int
    headers: _containers.RepeatedCompositeFieldContainer[_types_pb2.Header]
    id: str
    key: bytes
    timestamp_ms: int
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., headers: _Optional[_Iterable[_Union[_types_pb2.Header, _Mapping]]] = ..., timestamp_ms: _Optional[int] = ..., deliver_at_ms: _Optional[int] = ..., delay_ms: _Optional[int] = ..., id: _Optional[str] = ...) -> None: ...

class ProduceRecordStreamRequest(_message.Message):
    __slots__ = ["heartbeat", "start", "write"]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    heartbeat: _types_pb2.Heartbeat
    start: ProducerStart
    write: TopicRecords
    def __init__(self, start: _Optional[_Union[ProducerStart, _Mapping]] = ..., write: _Optional[_Union[TopicRecords, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ...) -> None: ...

class ProduceRecordStreamResponse(_message.Message):
    __slots__ = ["heartbeat", "result", "started"]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    heartbeat: _types_pb2.Heartbeat
    result: WriteResult
    started: ProducerStarted
    def __init__(self, started: _Optional[_Union[ProducerStarted, _Mapping]] = ..., result: _Optional[_Union[WriteResult, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ...) -> None: ...

class ProduceRecordsRequest(_message.Message):
    __slots__ = ["acks", "partition", "records", "topic"]
    ACKS_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    acks: _types_pb2.Acks
    partition: int
    records: _containers.RepeatedCompositeFieldContainer[NewRecord]
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., records: _Optional[_Iterable[_Union[NewRecord, _Mapping]]] = ..., acks: _Optional[_Union[_types_pb2.Acks, str]] = ...) -> None: ...

class ProduceRecordsResponse(_message.Message):
    __slots__ = ["receipts"]
    RECEIPTS_FIELD_NUMBER: _ClassVar[int]
    receipts: _containers.RepeatedCompositeFieldContainer[RecordReceipt]
    def __init__(self, receipts: _Optional[_Iterable[_Union[RecordReceipt, _Mapping]]] = ...) -> None: ...

class ProducerStart(_message.Message):
    __slots__ = ["acks", "liveness", "resend_count", "resume_token", "topics"]
    ACKS_FIELD_NUMBER: _ClassVar[int]
    LIVENESS_FIELD_NUMBER: _ClassVar[int]
    RESEND_COUNT_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    acks: _types_pb2.Acks
    liveness: _types_pb2.Liveness
    resend_count: int
    resume_token: bytes
    topics: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, topics: _Optional[_Iterable[str]] = ..., acks: _Optional[_Union[_types_pb2.Acks, str]] = ..., resume_token: _Optional[bytes] = ..., resend_count: _Optional[int] = ..., liveness: _Optional[_Union[_types_pb2.Liveness, _Mapping]] = ...) -> None: ...

class ProducerStarted(_message.Message):
    __slots__ = ["resume_token"]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    resume_token: bytes
    def __init__(self, resume_token: _Optional[bytes] = ...) -> None: ...

class ReadRecordsRequest(_message.Message):
    __slots__ = ["follow", "limit", "liveness", "max_message_bytes", "partitions", "resume_token", "start", "topic"]
    FOLLOW_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    LIVENESS_FIELD_NUMBER: _ClassVar[int]
    MAX_MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    follow: bool
    limit: int
    liveness: _types_pb2.Liveness
    max_message_bytes: int
    partitions: _containers.RepeatedScalarFieldContainer[int]
    resume_token: bytes
    start: StartPosition
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partitions: _Optional[_Iterable[int]] = ..., start: _Optional[_Union[StartPosition, _Mapping]] = ..., limit: _Optional[int] = ..., follow: bool = ..., resume_token: _Optional[bytes] = ..., max_message_bytes: _Optional[int] = ..., liveness: _Optional[_Union[_types_pb2.Liveness, _Mapping]] = ...) -> None: ...

class ReadRecordsResponse(_message.Message):
    __slots__ = ["caught_up", "gap", "heartbeat", "records", "resume_token", "started", "warning"]
    CAUGHT_UP_FIELD_NUMBER: _ClassVar[int]
    GAP_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    caught_up: CaughtUp
    gap: RecordGap
    heartbeat: _types_pb2.Heartbeat
    records: ReceivedRecords
    resume_token: bytes
    started: ReadStarted
    warning: _types_pb2.ItemError
    def __init__(self, started: _Optional[_Union[ReadStarted, _Mapping]] = ..., records: _Optional[_Union[ReceivedRecords, _Mapping]] = ..., caught_up: _Optional[_Union[CaughtUp, _Mapping]] = ..., gap: _Optional[_Union[RecordGap, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ..., warning: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ..., resume_token: _Optional[bytes] = ...) -> None: ...

class ReadStarted(_message.Message):
    __slots__ = ["positions"]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    positions: _containers.RepeatedCompositeFieldContainer[RecordPosition]
    def __init__(self, positions: _Optional[_Iterable[_Union[RecordPosition, _Mapping]]] = ...) -> None: ...

class ReceivedRecord(_message.Message):
    __slots__ = ["delivery_id", "headers", "key", "offset", "omitted_bytes", "partition", "suspect", "timestamp_ms", "topic", "used_attempts", "value"]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    OMITTED_BYTES_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    SUSPECT_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    USED_ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    delivery_id: bytes
    headers: _containers.RepeatedCompositeFieldContainer[_types_pb2.Header]
    key: bytes
    offset: int
    omitted_bytes: int
    partition: int
    suspect: bool
    timestamp_ms: int
    topic: str
    used_attempts: int
    value: bytes
    def __init__(self, delivery_id: _Optional[bytes] = ..., topic: _Optional[str] = ..., partition: _Optional[int] = ..., offset: _Optional[int] = ..., timestamp_ms: _Optional[int] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., headers: _Optional[_Iterable[_Union[_types_pb2.Header, _Mapping]]] = ..., omitted_bytes: _Optional[int] = ..., used_attempts: _Optional[int] = ..., suspect: bool = ...) -> None: ...

class ReceivedRecords(_message.Message):
    __slots__ = ["delivery_id", "records"]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    delivery_id: bytes
    records: _containers.RepeatedCompositeFieldContainer[ReceivedRecord]
    def __init__(self, records: _Optional[_Iterable[_Union[ReceivedRecord, _Mapping]]] = ..., delivery_id: _Optional[bytes] = ...) -> None: ...

class RecordGap(_message.Message):
    __slots__ = ["from_offset", "partition", "reason", "to_offset", "topic"]
    FROM_OFFSET_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    TO_OFFSET_FIELD_NUMBER: _ClassVar[int]
    from_offset: int
    partition: int
    reason: GapReason
    to_offset: int
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., from_offset: _Optional[int] = ..., to_offset: _Optional[int] = ..., reason: _Optional[_Union[GapReason, str]] = ...) -> None: ...

class RecordPosition(_message.Message):
    __slots__ = ["offset", "partition", "topic"]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    offset: int
    partition: int
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., offset: _Optional[int] = ...) -> None: ...

class RecordReceipt(_message.Message):
    __slots__ = ["duplicate", "error", "offset", "partition"]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    duplicate: bool
    error: _types_pb2.ItemError
    offset: int
    partition: int
    def __init__(self, error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ..., partition: _Optional[int] = ..., offset: _Optional[int] = ..., duplicate: bool = ...) -> None: ...

class RevokedPartitions(_message.Message):
    __slots__ = ["lost", "positions"]
    LOST_FIELD_NUMBER: _ClassVar[int]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    lost: bool
    positions: _containers.RepeatedCompositeFieldContainer[RecordPosition]
    def __init__(self, positions: _Optional[_Iterable[_Union[RecordPosition, _Mapping]]] = ..., lost: bool = ...) -> None: ...

class StartOffsets(_message.Message):
    __slots__ = ["positions"]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    positions: _containers.RepeatedCompositeFieldContainer[RecordPosition]
    def __init__(self, positions: _Optional[_Iterable[_Union[RecordPosition, _Mapping]]] = ...) -> None: ...

class StartPosition(_message.Message):
    __slots__ = ["earliest", "latest", "offsets", "timestamp_ms"]
    EARLIEST_FIELD_NUMBER: _ClassVar[int]
    LATEST_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    earliest: Earliest
    latest: Latest
    offsets: StartOffsets
    timestamp_ms: int
    def __init__(self, earliest: _Optional[_Union[Earliest, _Mapping]] = ..., latest: _Optional[_Union[Latest, _Mapping]] = ..., timestamp_ms: _Optional[int] = ..., offsets: _Optional[_Union[StartOffsets, _Mapping]] = ...) -> None: ...

class TopicDeleted(_message.Message):
    __slots__ = ["topic"]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    topic: str
    def __init__(self, topic: _Optional[str] = ...) -> None: ...

class TopicRecords(_message.Message):
    __slots__ = ["partition", "records", "topic"]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    partition: int
    records: _containers.RepeatedCompositeFieldContainer[NewRecord]
    topic: str
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., records: _Optional[_Iterable[_Union[NewRecord, _Mapping]]] = ...) -> None: ...

class TransactionSequence(_message.Message):
    __slots__ = ["number", "transactional_id"]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    TRANSACTIONAL_ID_FIELD_NUMBER: _ClassVar[int]
    number: int
    transactional_id: str
    def __init__(self, transactional_id: _Optional[str] = ..., number: _Optional[int] = ...) -> None: ...

class WriteResult(_message.Message):
    __slots__ = ["receipts", "resume_token"]
    RECEIPTS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    receipts: _containers.RepeatedCompositeFieldContainer[RecordReceipt]
    resume_token: bytes
    def __init__(self, receipts: _Optional[_Iterable[_Union[RecordReceipt, _Mapping]]] = ..., resume_token: _Optional[bytes] = ...) -> None: ...

class GapReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
