from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Optional as _Optional

ACKS_ALL: Acks
ACKS_LEADER: Acks
ACKS_NONE: Acks
ACKS_UNSPECIFIED: Acks
DESCRIPTOR: _descriptor.FileDescriptor

class Header(_message.Message):
    __slots__ = ["key", "value"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: str
    value: bytes
    def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ...) -> None: ...

class Heartbeat(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class ItemError(_message.Message):
    __slots__ = ["code", "message", "name", "retriable"]
    CODE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    RETRIABLE_FIELD_NUMBER: _ClassVar[int]
    code: int
    message: str
    name: str
    retriable: bool
    def __init__(self, code: _Optional[int] = ..., name: _Optional[str] = ..., message: _Optional[str] = ..., retriable: bool = ...) -> None: ...

class Liveness(_message.Message):
    __slots__ = ["client_timeout_ms", "heartbeat_interval_ms"]
    CLIENT_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_INTERVAL_MS_FIELD_NUMBER: _ClassVar[int]
    client_timeout_ms: int
    heartbeat_interval_ms: int
    def __init__(self, heartbeat_interval_ms: _Optional[int] = ..., client_timeout_ms: _Optional[int] = ...) -> None: ...

class Acks(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
