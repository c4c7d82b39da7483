from tidemark.v1 import types_pb2 as _types_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

CANCEL_OUTCOME_CANCELLED: CancelOutcome
CANCEL_OUTCOME_FINISHED: CancelOutcome
CANCEL_OUTCOME_NOT_FOUND: CancelOutcome
CANCEL_OUTCOME_UNSPECIFIED: CancelOutcome
CHILD_STATE_CANCELLED: ChildState
CHILD_STATE_COMPLETED: ChildState
CHILD_STATE_DEAD: ChildState
CHILD_STATE_PENDING: ChildState
CHILD_STATE_UNSPECIFIED: ChildState
DESCRIPTOR: _descriptor.FileDescriptor
QUEUE_JOB_EVENT_TYPE_CANCELLED: QueueJobEventType
QUEUE_JOB_EVENT_TYPE_COMPLETED: QueueJobEventType
QUEUE_JOB_EVENT_TYPE_DEAD: QueueJobEventType
QUEUE_JOB_EVENT_TYPE_FAILED: QueueJobEventType
QUEUE_JOB_EVENT_TYPE_LOG: QueueJobEventType
QUEUE_JOB_EVENT_TYPE_PROGRESS: QueueJobEventType
QUEUE_JOB_EVENT_TYPE_UNSPECIFIED: QueueJobEventType
QUEUE_JOB_STATE_ACTIVE: QueueJobState
QUEUE_JOB_STATE_CANCELLED: QueueJobState
QUEUE_JOB_STATE_COMPLETED: QueueJobState
QUEUE_JOB_STATE_DEAD: QueueJobState
QUEUE_JOB_STATE_DELAYED: QueueJobState
QUEUE_JOB_STATE_RETRYING: QueueJobState
QUEUE_JOB_STATE_UNSPECIFIED: QueueJobState
QUEUE_JOB_STATE_WAITING: QueueJobState
QUEUE_JOB_STATE_WAITING_CHILDREN: QueueJobState

class AddFlowRequest(_message.Message):
    __slots__ = ["jobs", "retry_age_ms"]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    RETRY_AGE_MS_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[FlowJob]
    retry_age_ms: int
    def __init__(self, jobs: _Optional[_Iterable[_Union[FlowJob, _Mapping]]] = ..., retry_age_ms: _Optional[int] = ...) -> None: ...

class AddFlowResponse(_message.Message):
    __slots__ = ["duplicate", "error", "id"]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    duplicate: bool
    error: _types_pb2.ItemError
    id: str
    def __init__(self, id: _Optional[str] = ..., duplicate: bool = ..., error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ...) -> None: ...

class AddJobResult(_message.Message):
    __slots__ = ["duplicate", "error", "id", "replaced"]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    REPLACED_FIELD_NUMBER: _ClassVar[int]
    duplicate: bool
    error: _types_pb2.ItemError
    id: str
    replaced: bool
    def __init__(self, error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ..., id: _Optional[str] = ..., duplicate: bool = ..., replaced: bool = ...) -> None: ...

class AddJobsRequest(_message.Message):
    __slots__ = ["jobs", "queue", "retry_age_ms"]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    RETRY_AGE_MS_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[NewJob]
    queue: str
    retry_age_ms: int
    def __init__(self, queue: _Optional[str] = ..., jobs: _Optional[_Iterable[_Union[NewJob, _Mapping]]] = ..., retry_age_ms: _Optional[int] = ...) -> None: ...

class AddJobsResponse(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[AddJobResult]
    def __init__(self, results: _Optional[_Iterable[_Union[AddJobResult, _Mapping]]] = ...) -> None: ...

class AwaitedChild(_message.Message):
    __slots__ = ["id", "last_error", "progress", "queue", "state"]
    ID_FIELD_NUMBER: _ClassVar[int]
    LAST_ERROR_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    id: str
    last_error: str
    progress: bytes
    queue: str
    state: QueueJobState
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., state: _Optional[_Union[QueueJobState, str]] = ..., last_error: _Optional[str] = ..., progress: _Optional[bytes] = ...) -> None: ...

class CancelJobRequest(_message.Message):
    __slots__ = ["id", "queue"]
    ID_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    id: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ...) -> None: ...

class CancelJobResponse(_message.Message):
    __slots__ = ["outcome"]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    outcome: CancelOutcome
    def __init__(self, outcome: _Optional[_Union[CancelOutcome, str]] = ...) -> None: ...

class ChildInfo(_message.Message):
    __slots__ = ["id", "optional", "queue", "reason", "result", "state"]
    ID_FIELD_NUMBER: _ClassVar[int]
    OPTIONAL_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    id: str
    optional: bool
    queue: str
    reason: str
    result: bytes
    state: ChildState
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., optional: bool = ..., state: _Optional[_Union[ChildState, str]] = ..., result: _Optional[bytes] = ..., reason: _Optional[str] = ...) -> None: ...

class CompleteJob(_message.Message):
    __slots__ = ["jobs", "records", "value"]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[FollowUpJob]
    records: _containers.RepeatedCompositeFieldContainer[FollowUpRecord]
    value: bytes
    def __init__(self, value: _Optional[bytes] = ..., jobs: _Optional[_Iterable[_Union[FollowUpJob, _Mapping]]] = ..., records: _Optional[_Iterable[_Union[FollowUpRecord, _Mapping]]] = ...) -> None: ...

class ConfirmedResult(_message.Message):
    __slots__ = ["already_ended", "delivery_id", "duplicate_jobs", "error"]
    ALREADY_ENDED_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    DUPLICATE_JOBS_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    already_ended: bool
    delivery_id: bytes
    duplicate_jobs: _containers.RepeatedScalarFieldContainer[int]
    error: _types_pb2.ItemError
    def __init__(self, delivery_id: _Optional[bytes] = ..., already_ended: bool = ..., error: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ..., duplicate_jobs: _Optional[_Iterable[int]] = ...) -> None: ...

class ConfirmedResults(_message.Message):
    __slots__ = ["results"]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[ConfirmedResult]
    def __init__(self, results: _Optional[_Iterable[_Union[ConfirmedResult, _Mapping]]] = ...) -> None: ...

class DeleteRecurringJobRequest(_message.Message):
    __slots__ = ["name", "queue"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    name: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., name: _Optional[str] = ...) -> None: ...

class DeleteRecurringJobResponse(_message.Message):
    __slots__ = ["found"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    found: bool
    def __init__(self, found: bool = ...) -> None: ...

class DeliveredJob(_message.Message):
    __slots__ = ["attempt", "data", "delivery_id", "headers", "id", "key", "last_attempt", "name", "revision", "timeout_ms", "topic"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LAST_ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    data: bytes
    delivery_id: bytes
    headers: _containers.RepeatedCompositeFieldContainer[_types_pb2.Header]
    id: str
    key: str
    last_attempt: bool
    name: str
    revision: int
    timeout_ms: int
    topic: str
    def __init__(self, delivery_id: _Optional[bytes] = ..., data: _Optional[bytes] = ..., id: _Optional[str] = ..., key: _Optional[str] = ..., attempt: _Optional[int] = ..., headers: _Optional[_Iterable[_Union[_types_pb2.Header, _Mapping]]] = ..., topic: _Optional[str] = ..., name: _Optional[str] = ..., last_attempt: bool = ..., revision: _Optional[int] = ..., timeout_ms: _Optional[int] = ...) -> None: ...

class DiscardJobsRequest(_message.Message):
    __slots__ = ["all", "queue", "references"]
    ALL_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REFERENCES_FIELD_NUMBER: _ClassVar[int]
    all: bool
    queue: str
    references: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, queue: _Optional[str] = ..., references: _Optional[_Iterable[str]] = ..., all: bool = ...) -> None: ...

class DiscardJobsResponse(_message.Message):
    __slots__ = ["count"]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    count: int
    def __init__(self, count: _Optional[int] = ...) -> None: ...

class FailJob(_message.Message):
    __slots__ = ["delay_ms", "error", "stack", "unrecoverable"]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    STACK_FIELD_NUMBER: _ClassVar[int]
    UNRECOVERABLE_FIELD_NUMBER: _ClassVar[int]
    delay_ms: int
    error: str
    stack: str
    unrecoverable: bool
    def __init__(self, error: _Optional[str] = ..., stack: _Optional[str] = ..., delay_ms: _Optional[int] = ..., unrecoverable: bool = ...) -> None: ...

class FindJobRequest(_message.Message):
    __slots__ = ["id", "max_message_bytes", "queue"]
    ID_FIELD_NUMBER: _ClassVar[int]
    MAX_MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    id: str
    max_message_bytes: int
    queue: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., max_message_bytes: _Optional[int] = ...) -> None: ...

class FindJobResponse(_message.Message):
    __slots__ = ["job"]
    JOB_FIELD_NUMBER: _ClassVar[int]
    job: JobInfo
    def __init__(self, job: _Optional[_Union[JobInfo, _Mapping]] = ...) -> None: ...

class FlowJob(_message.Message):
    __slots__ = ["fail_parent_on_failure", "job", "optional", "parent", "queue"]
    FAIL_PARENT_ON_FAILURE_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    OPTIONAL_FIELD_NUMBER: _ClassVar[int]
    PARENT_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    fail_parent_on_failure: bool
    job: NewJob
    optional: bool
    parent: int
    queue: str
    def __init__(self, queue: _Optional[str] = ..., job: _Optional[_Union[NewJob, _Mapping]] = ..., parent: _Optional[int] = ..., optional: bool = ..., fail_parent_on_failure: bool = ...) -> None: ...

class FollowUpJob(_message.Message):
    __slots__ = ["job", "queue"]
    JOB_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    job: NewJob
    queue: str
    def __init__(self, queue: _Optional[str] = ..., job: _Optional[_Union[NewJob, _Mapping]] = ...) -> None: ...

class FollowUpRecord(_message.Message):
    __slots__ = ["headers", "key", "topic", "value"]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    headers: _containers.RepeatedCompositeFieldContainer[_types_pb2.Header]
    key: str
    topic: str
    value: bytes
    def __init__(self, topic: _Optional[str] = ..., key: _Optional[str] = ..., value: _Optional[bytes] = ..., headers: _Optional[_Iterable[_Union[_types_pb2.Header, _Mapping]]] = ...) -> None: ...

class GetChildrenRequest(_message.Message):
    __slots__ = ["from_index", "id", "queue"]
    FROM_INDEX_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    from_index: int
    id: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., from_index: _Optional[int] = ...) -> None: ...

class GetChildrenResponse(_message.Message):
    __slots__ = ["children", "total"]
    CHILDREN_FIELD_NUMBER: _ClassVar[int]
    TOTAL_FIELD_NUMBER: _ClassVar[int]
    children: _containers.RepeatedCompositeFieldContainer[ChildInfo]
    total: int
    def __init__(self, children: _Optional[_Iterable[_Union[ChildInfo, _Mapping]]] = ..., total: _Optional[int] = ...) -> None: ...

class GetJobCountsRequest(_message.Message):
    __slots__ = ["queue"]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    queue: str
    def __init__(self, queue: _Optional[str] = ...) -> None: ...

class GetJobCountsResponse(_message.Message):
    __slots__ = ["active", "dead", "delayed", "retrying", "upper_bound", "waiting", "waiting_children"]
    ACTIVE_FIELD_NUMBER: _ClassVar[int]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    DELAYED_FIELD_NUMBER: _ClassVar[int]
    RETRYING_FIELD_NUMBER: _ClassVar[int]
    UPPER_BOUND_FIELD_NUMBER: _ClassVar[int]
    WAITING_CHILDREN_FIELD_NUMBER: _ClassVar[int]
    WAITING_FIELD_NUMBER: _ClassVar[int]
    active: int
    dead: int
    delayed: int
    retrying: int
    upper_bound: bool
    waiting: int
    waiting_children: int
    def __init__(self, waiting: _Optional[int] = ..., delayed: _Optional[int] = ..., active: _Optional[int] = ..., retrying: _Optional[int] = ..., dead: _Optional[int] = ..., upper_bound: bool = ..., waiting_children: _Optional[int] = ...) -> None: ...

class JobChildren(_message.Message):
    __slots__ = ["ended", "total", "waiting_for"]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    TOTAL_FIELD_NUMBER: _ClassVar[int]
    WAITING_FOR_FIELD_NUMBER: _ClassVar[int]
    ended: int
    total: int
    waiting_for: _containers.RepeatedCompositeFieldContainer[AwaitedChild]
    def __init__(self, total: _Optional[int] = ..., ended: _Optional[int] = ..., waiting_for: _Optional[_Iterable[_Union[AwaitedChild, _Mapping]]] = ...) -> None: ...

class JobEventGap(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class JobFailure(_message.Message):
    __slots__ = ["attempt", "error", "failed_at_ms", "retry_at_ms", "stack", "worker"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    FAILED_AT_MS_FIELD_NUMBER: _ClassVar[int]
    RETRY_AT_MS_FIELD_NUMBER: _ClassVar[int]
    STACK_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    error: str
    failed_at_ms: int
    retry_at_ms: int
    stack: str
    worker: str
    def __init__(self, attempt: _Optional[int] = ..., error: _Optional[str] = ..., stack: _Optional[str] = ..., worker: _Optional[str] = ..., failed_at_ms: _Optional[int] = ..., retry_at_ms: _Optional[int] = ...) -> None: ...

class JobInfo(_message.Message):
    __slots__ = ["added_at_ms", "age_ms", "attempts", "blocked_by", "children", "data", "due_at_ms", "failures", "finished_at_ms", "headers", "id", "key", "last_error", "logs", "name", "omitted_bytes", "parent", "progress", "reference", "result", "revision", "started_at_ms", "state", "topic"]
    ADDED_AT_MS_FIELD_NUMBER: _ClassVar[int]
    AGE_MS_FIELD_NUMBER: _ClassVar[int]
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    BLOCKED_BY_FIELD_NUMBER: _ClassVar[int]
    CHILDREN_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    DUE_AT_MS_FIELD_NUMBER: _ClassVar[int]
    FAILURES_FIELD_NUMBER: _ClassVar[int]
    FINISHED_AT_MS_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    LAST_ERROR_FIELD_NUMBER: _ClassVar[int]
    LOGS_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    OMITTED_BYTES_FIELD_NUMBER: _ClassVar[int]
    PARENT_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    REFERENCE_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    STARTED_AT_MS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    added_at_ms: int
    age_ms: int
    attempts: int
    blocked_by: str
    children: JobChildren
    data: bytes
    due_at_ms: int
    failures: _containers.RepeatedCompositeFieldContainer[JobFailure]
    finished_at_ms: int
    headers: _containers.RepeatedCompositeFieldContainer[_types_pb2.Header]
    id: str
    key: str
    last_error: str
    logs: _containers.RepeatedScalarFieldContainer[str]
    name: str
    omitted_bytes: int
    parent: JobParent
    progress: bytes
    reference: str
    result: bytes
    revision: int
    started_at_ms: int
    state: QueueJobState
    topic: str
    def __init__(self, reference: _Optional[str] = ..., state: _Optional[_Union[QueueJobState, str]] = ..., data: _Optional[bytes] = ..., id: _Optional[str] = ..., key: _Optional[str] = ..., attempts: _Optional[int] = ..., headers: _Optional[_Iterable[_Union[_types_pb2.Header, _Mapping]]] = ..., topic: _Optional[str] = ..., last_error: _Optional[str] = ..., age_ms: _Optional[int] = ..., due_at_ms: _Optional[int] = ..., result: _Optional[bytes] = ..., added_at_ms: _Optional[int] = ..., started_at_ms: _Optional[int] = ..., finished_at_ms: _Optional[int] = ..., progress: _Optional[bytes] = ..., failures: _Optional[_Iterable[_Union[JobFailure, _Mapping]]] = ..., logs: _Optional[_Iterable[str]] = ..., name: _Optional[str] = ..., parent: _Optional[_Union[JobParent, _Mapping]] = ..., children: _Optional[_Union[JobChildren, _Mapping]] = ..., blocked_by: _Optional[str] = ..., revision: _Optional[int] = ..., omitted_bytes: _Optional[int] = ...) -> None: ...

class JobParent(_message.Message):
    __slots__ = ["id", "queue"]
    ID_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    id: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ...) -> None: ...

class JobReport(_message.Message):
    __slots__ = ["delivery_id", "logs", "progress"]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    LOGS_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    delivery_id: bytes
    logs: _containers.RepeatedScalarFieldContainer[str]
    progress: bytes
    def __init__(self, delivery_id: _Optional[bytes] = ..., progress: _Optional[bytes] = ..., logs: _Optional[_Iterable[str]] = ...) -> None: ...

class JobResult(_message.Message):
    __slots__ = ["completed", "delivery_id", "failed", "released"]
    COMPLETED_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    RELEASED_FIELD_NUMBER: _ClassVar[int]
    completed: CompleteJob
    delivery_id: bytes
    failed: FailJob
    released: ReleaseJob
    def __init__(self, delivery_id: _Optional[bytes] = ..., completed: _Optional[_Union[CompleteJob, _Mapping]] = ..., failed: _Optional[_Union[FailJob, _Mapping]] = ..., released: _Optional[_Union[ReleaseJob, _Mapping]] = ...) -> None: ...

class ListQueueJobsRequest(_message.Message):
    __slots__ = ["after", "limit", "max_message_bytes", "queue", "state"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    MAX_MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    after: str
    limit: int
    max_message_bytes: int
    queue: str
    state: QueueJobState
    def __init__(self, queue: _Optional[str] = ..., state: _Optional[_Union[QueueJobState, str]] = ..., limit: _Optional[int] = ..., after: _Optional[str] = ..., max_message_bytes: _Optional[int] = ...) -> None: ...

class ListQueueJobsResponse(_message.Message):
    __slots__ = ["jobs"]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[JobInfo]
    def __init__(self, jobs: _Optional[_Iterable[_Union[JobInfo, _Mapping]]] = ...) -> None: ...

class ListRecurringJobsRequest(_message.Message):
    __slots__ = ["after", "queue"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    after: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., after: _Optional[str] = ...) -> None: ...

class ListRecurringJobsResponse(_message.Message):
    __slots__ = ["schedules"]
    SCHEDULES_FIELD_NUMBER: _ClassVar[int]
    schedules: _containers.RepeatedCompositeFieldContainer[RecurringJob]
    def __init__(self, schedules: _Optional[_Iterable[_Union[RecurringJob, _Mapping]]] = ...) -> None: ...

class LostJob(_message.Message):
    __slots__ = ["delivery_id", "reason"]
    DELIVERY_ID_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    delivery_id: bytes
    reason: str
    def __init__(self, delivery_id: _Optional[bytes] = ..., reason: _Optional[str] = ...) -> None: ...

class NewJob(_message.Message):
    __slots__ = ["attempts", "backoff_delays_ms", "backoff_ms", "data", "debounce_ms", "delay_ms", "deliver_at_ms", "headers", "id", "jitter", "key", "name", "priority", "retry_id", "revision", "timeout_ms"]
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    BACKOFF_DELAYS_MS_FIELD_NUMBER: _ClassVar[int]
    BACKOFF_MS_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    DEBOUNCE_MS_FIELD_NUMBER: _ClassVar[int]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    DELIVER_AT_MS_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    JITTER_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    RETRY_ID_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    attempts: int
    backoff_delays_ms: _containers.RepeatedScalarFieldContainer[int]
    backoff_ms: int
    data: bytes
    debounce_ms: int
    delay_ms: int
    deliver_at_ms: int
    headers: _containers.RepeatedCompositeFieldContainer[_types_pb2.Header]
    id: str
    jitter: float
    key: str
    name: str
    priority: int
    retry_id: str
    revision: int
    timeout_ms: int
    def __init__(self, data: _Optional[bytes] = ..., id: _Optional[str] = ..., key: _Optional[str] = ..., name: _Optional[str] = ..., headers: _Optional[_Iterable[_Union[_types_pb2.Header, _Mapping]]] = ..., priority: _Optional[int] = ..., delay_ms: _Optional[int] = ..., deliver_at_ms: _Optional[int] = ..., debounce_ms: _Optional[int] = ..., attempts: _Optional[int] = ..., backoff_ms: _Optional[int] = ..., backoff_delays_ms: _Optional[_Iterable[int]] = ..., jitter: _Optional[float] = ..., timeout_ms: _Optional[int] = ..., revision: _Optional[int] = ..., retry_id: _Optional[str] = ...) -> None: ...

class ProcessJobsRequest(_message.Message):
    __slots__ = ["heartbeat", "start", "update"]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    UPDATE_FIELD_NUMBER: _ClassVar[int]
    heartbeat: _types_pb2.Heartbeat
    start: WorkerStart
    update: WorkerUpdate
    def __init__(self, start: _Optional[_Union[WorkerStart, _Mapping]] = ..., update: _Optional[_Union[WorkerUpdate, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ...) -> None: ...

class ProcessJobsResponse(_message.Message):
    __slots__ = ["confirmed", "heartbeat", "job", "lost", "started", "warning"]
    CONFIRMED_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    LOST_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    confirmed: ConfirmedResults
    heartbeat: _types_pb2.Heartbeat
    job: DeliveredJob
    lost: LostJob
    started: WorkerStarted
    warning: _types_pb2.ItemError
    def __init__(self, started: _Optional[_Union[WorkerStarted, _Mapping]] = ..., job: _Optional[_Union[DeliveredJob, _Mapping]] = ..., confirmed: _Optional[_Union[ConfirmedResults, _Mapping]] = ..., lost: _Optional[_Union[LostJob, _Mapping]] = ..., warning: _Optional[_Union[_types_pb2.ItemError, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ...) -> None: ...

class PutRecurringJobRequest(_message.Message):
    __slots__ = ["cron", "job", "name", "queue", "time_zone"]
    CRON_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    cron: str
    job: NewJob
    name: str
    queue: str
    time_zone: str
    def __init__(self, queue: _Optional[str] = ..., name: _Optional[str] = ..., cron: _Optional[str] = ..., time_zone: _Optional[str] = ..., job: _Optional[_Union[NewJob, _Mapping]] = ...) -> None: ...

class PutRecurringJobResponse(_message.Message):
    __slots__ = ["next_at_ms"]
    NEXT_AT_MS_FIELD_NUMBER: _ClassVar[int]
    next_at_ms: int
    def __init__(self, next_at_ms: _Optional[int] = ...) -> None: ...

class QueueJobEvent(_message.Message):
    __slots__ = ["attempt", "error", "failure", "has_successor", "id", "line", "name", "progress", "reason", "result", "time_ms", "type"]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    HAS_SUCCESSOR_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    LINE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    attempt: int
    error: str
    failure: JobFailure
    has_successor: bool
    id: str
    line: str
    name: str
    progress: bytes
    reason: str
    result: bytes
    time_ms: int
    type: QueueJobEventType
    def __init__(self, type: _Optional[_Union[QueueJobEventType, str]] = ..., id: _Optional[str] = ..., name: _Optional[str] = ..., attempt: _Optional[int] = ..., time_ms: _Optional[int] = ..., result: _Optional[bytes] = ..., progress: _Optional[bytes] = ..., line: _Optional[str] = ..., failure: _Optional[_Union[JobFailure, _Mapping]] = ..., reason: _Optional[str] = ..., error: _Optional[str] = ..., has_successor: bool = ...) -> None: ...

class RecurringJob(_message.Message):
    __slots__ = ["cron", "name", "next_at_ms", "time_zone"]
    CRON_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    NEXT_AT_MS_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    cron: str
    name: str
    next_at_ms: int
    time_zone: str
    def __init__(self, name: _Optional[str] = ..., cron: _Optional[str] = ..., time_zone: _Optional[str] = ..., next_at_ms: _Optional[int] = ...) -> None: ...

class ReleaseJob(_message.Message):
    __slots__ = ["delay_ms"]
    DELAY_MS_FIELD_NUMBER: _ClassVar[int]
    delay_ms: int
    def __init__(self, delay_ms: _Optional[int] = ...) -> None: ...

class ResendJobsRequest(_message.Message):
    __slots__ = ["all", "queue", "references"]
    ALL_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REFERENCES_FIELD_NUMBER: _ClassVar[int]
    all: bool
    queue: str
    references: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, queue: _Optional[str] = ..., references: _Optional[_Iterable[str]] = ..., all: bool = ...) -> None: ...

class ResendJobsResponse(_message.Message):
    __slots__ = ["count"]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    count: int
    def __init__(self, count: _Optional[int] = ...) -> None: ...

class RunJobNowRequest(_message.Message):
    __slots__ = ["id", "queue"]
    ID_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    id: str
    queue: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ...) -> None: ...

class RunJobNowResponse(_message.Message):
    __slots__ = ["found"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    found: bool
    def __init__(self, found: bool = ...) -> None: ...

class WaitForJobRequest(_message.Message):
    __slots__ = ["id", "liveness", "queue"]
    ID_FIELD_NUMBER: _ClassVar[int]
    LIVENESS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    id: str
    liveness: _types_pb2.Liveness
    queue: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., liveness: _Optional[_Union[_types_pb2.Liveness, _Mapping]] = ...) -> None: ...

class WaitForJobResponse(_message.Message):
    __slots__ = ["ended", "heartbeat"]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    ended: QueueJobEvent
    heartbeat: _types_pb2.Heartbeat
    def __init__(self, ended: _Optional[_Union[QueueJobEvent, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ...) -> None: ...

class WatchJobsRequest(_message.Message):
    __slots__ = ["id", "liveness", "queue", "resume_token"]
    ID_FIELD_NUMBER: _ClassVar[int]
    LIVENESS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    id: str
    liveness: _types_pb2.Liveness
    queue: str
    resume_token: bytes
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., resume_token: _Optional[bytes] = ..., liveness: _Optional[_Union[_types_pb2.Liveness, _Mapping]] = ...) -> None: ...

class WatchJobsResponse(_message.Message):
    __slots__ = ["event", "gap", "heartbeat", "resume_token", "started"]
    EVENT_FIELD_NUMBER: _ClassVar[int]
    GAP_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    event: QueueJobEvent
    gap: JobEventGap
    heartbeat: _types_pb2.Heartbeat
    resume_token: bytes
    started: WatchStarted
    def __init__(self, started: _Optional[_Union[WatchStarted, _Mapping]] = ..., event: _Optional[_Union[QueueJobEvent, _Mapping]] = ..., gap: _Optional[_Union[JobEventGap, _Mapping]] = ..., heartbeat: _Optional[_Union[_types_pb2.Heartbeat, _Mapping]] = ..., resume_token: _Optional[bytes] = ...) -> None: ...

class WatchStarted(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class WorkerResume(_message.Message):
    __slots__ = ["delivery_ids", "resume_token", "stream_number"]
    DELIVERY_IDS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    STREAM_NUMBER_FIELD_NUMBER: _ClassVar[int]
    delivery_ids: _containers.RepeatedScalarFieldContainer[bytes]
    resume_token: bytes
    stream_number: int
    def __init__(self, resume_token: _Optional[bytes] = ..., stream_number: _Optional[int] = ..., delivery_ids: _Optional[_Iterable[bytes]] = ...) -> None: ...

class WorkerStart(_message.Message):
    __slots__ = ["liveness", "max_message_bytes", "max_processing_ms", "queue", "request_hold", "resume", "resume_timeout_ms", "slots"]
    LIVENESS_FIELD_NUMBER: _ClassVar[int]
    MAX_MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    MAX_PROCESSING_MS_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_HOLD_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    RESUME_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    SLOTS_FIELD_NUMBER: _ClassVar[int]
    liveness: _types_pb2.Liveness
    max_message_bytes: int
    max_processing_ms: int
    queue: str
    request_hold: bool
    resume: WorkerResume
    resume_timeout_ms: int
    slots: int
    def __init__(self, queue: _Optional[str] = ..., slots: _Optional[int] = ..., max_processing_ms: _Optional[int] = ..., resume_timeout_ms: _Optional[int] = ..., liveness: _Optional[_Union[_types_pb2.Liveness, _Mapping]] = ..., resume: _Optional[_Union[WorkerResume, _Mapping]] = ..., max_message_bytes: _Optional[int] = ..., request_hold: bool = ...) -> None: ...

class WorkerStarted(_message.Message):
    __slots__ = ["hold_ms", "resume_token"]
    HOLD_MS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    hold_ms: int
    resume_token: bytes
    def __init__(self, resume_token: _Optional[bytes] = ..., hold_ms: _Optional[int] = ...) -> None: ...

class WorkerUpdate(_message.Message):
    __slots__ = ["reports", "results", "slots"]
    REPORTS_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    SLOTS_FIELD_NUMBER: _ClassVar[int]
    reports: _containers.RepeatedCompositeFieldContainer[JobReport]
    results: _containers.RepeatedCompositeFieldContainer[JobResult]
    slots: int
    def __init__(self, slots: _Optional[int] = ..., reports: _Optional[_Iterable[_Union[JobReport, _Mapping]]] = ..., results: _Optional[_Iterable[_Union[JobResult, _Mapping]]] = ...) -> None: ...

class ChildState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class QueueJobState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class QueueJobEventType(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class CancelOutcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
