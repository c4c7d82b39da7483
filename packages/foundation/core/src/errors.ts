// The error table of brokers and clients, with Kafka's names and codes
// (org.apache.kafka.common.protocol.Errors).
//
// Pure code returns `Failure` values, and edges throw `TidemarkError`. `retriable` means that the same
// request may succeed later without intervention. `message` is shown to users when there is no more specific
// message.

export interface ErrorSpec {
  readonly code: number;
  readonly retriable: boolean;
  readonly message: string;
}

const spec = (code: number, retriable: boolean, message: string): ErrorSpec => ({ code, retriable, message });

export const errorTable = {
  UNKNOWN_SERVER_ERROR: spec(-1, false, 'An unexpected error occurred; see the log of the server.'),
  OFFSET_OUT_OF_RANGE: spec(1, false, 'The offset is outside the range of the partition.'),
  CORRUPT_MESSAGE: spec(2, true, 'The batch has a wrong CRC or inconsistent lengths.'),
  UNKNOWN_TOPIC_OR_PARTITION: spec(3, true, 'The topic or partition does not exist on this server.'),
  LEADER_NOT_AVAILABLE: spec(5, true, 'The partition has no leader at the moment.'),
  NOT_LEADER_OR_FOLLOWER: spec(6, true, 'This broker is not the leader of the partition.'),
  REQUEST_TIMED_OUT: spec(7, true, 'The request timed out.'),
  BROKER_NOT_AVAILABLE: spec(8, false, 'The broker is not available.'),
  REPLICA_NOT_AVAILABLE: spec(9, true, 'The replica is not available.'),
  MESSAGE_TOO_LARGE: spec(10, false, 'The batch is larger than max.message.bytes.'),
  OFFSET_METADATA_TOO_LARGE: spec(
    12,
    false,
    'The metadata of an offset is larger than offset.metadata.max.bytes.',
  ),
  NETWORK_EXCEPTION: spec(13, true, 'The connection failed before a response arrived.'),
  COORDINATOR_LOAD_IN_PROGRESS: spec(14, true, 'The coordinator is still loading its groups.'),
  COORDINATOR_NOT_AVAILABLE: spec(15, true, 'The coordinator of the group is not available.'),
  NOT_COORDINATOR: spec(16, true, 'This broker is not the coordinator of the group.'),
  INVALID_TOPIC_EXCEPTION: spec(
    17,
    false,
    'A topic name must have 1 to 249 of the characters a-z A-Z 0-9 . _ - and cannot be "." or "..".',
  ),
  RECORD_LIST_TOO_LARGE: spec(18, false, 'The request has more batches than the server accepts.'),
  NOT_ENOUGH_REPLICAS: spec(
    19,
    true,
    'There are fewer in-sync replicas than min.insync.replicas; nothing was written.',
  ),
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: spec(
    20,
    true,
    'The batch was written, but the in-sync replicas fell below min.insync.replicas: its outcome is unknown.',
  ),
  INVALID_REQUIRED_ACKS: spec(21, false, 'acks must be 0, 1 or all (-1).'),
  ILLEGAL_GENERATION: spec(22, false, 'The generation is not the current one of the group.'),
  INCONSISTENT_GROUP_PROTOCOL: spec(
    23,
    false,
    'The protocol type is different from that of the group, or the members have no protocol in common.',
  ),
  INVALID_GROUP_ID: spec(24, false, 'The group ID is empty.'),
  UNKNOWN_MEMBER_ID: spec(25, false, 'The group has no member with this ID.'),
  INVALID_SESSION_TIMEOUT: spec(
    26,
    false,
    'The session timeout must be from group.min.session.timeout.ms to group.max.session.timeout.ms.',
  ),
  REBALANCE_IN_PROGRESS: spec(27, false, 'The group is rebalancing; join again.'),
  TOPIC_AUTHORIZATION_FAILED: spec(
    29,
    false,
    'The principal is not authorized for this operation on the topic.',
  ),
  GROUP_AUTHORIZATION_FAILED: spec(
    30,
    false,
    'The principal is not authorized for this operation on the group.',
  ),
  CLUSTER_AUTHORIZATION_FAILED: spec(
    31,
    false,
    'The principal is not authorized for this operation on the cluster.',
  ),
  INVALID_TIMESTAMP: spec(32, false, 'The timestamp is outside the range the topic accepts.'),
  UNSUPPORTED_SASL_MECHANISM: spec(33, false, 'The listener does not support this SASL mechanism.'),
  ILLEGAL_SASL_STATE: spec(34, false, 'The request is not valid in the current state of the authentication.'),
  UNSUPPORTED_VERSION: spec(35, false, 'This version does not support the format.'),
  TOPIC_ALREADY_EXISTS: spec(36, false, 'A topic with this name already exists.'),
  INVALID_PARTITIONS: spec(37, false, 'The number of partitions is not valid.'),
  INVALID_REPLICATION_FACTOR: spec(
    38,
    false,
    'The replication factor is below 1 or above the number of brokers.',
  ),
  INVALID_REPLICA_ASSIGNMENT: spec(39, false, 'The replica assignment is not valid.'),
  INVALID_CONFIG: spec(40, false, 'The configuration is not valid.'),
  NOT_CONTROLLER: spec(41, true, 'This node is not the active controller.'),
  INVALID_REQUEST: spec(42, false, 'The request is not valid.'),
  POLICY_VIOLATION: spec(44, false, 'The request violates a policy of this cluster.'),
  OUT_OF_ORDER_SEQUENCE_NUMBER: spec(45, false, 'The batch does not follow the last one of this producer.'),
  DUPLICATE_SEQUENCE_NUMBER: spec(
    46,
    false,
    'The batch is a duplicate of one that is older than the last five.',
  ),
  INVALID_PRODUCER_EPOCH: spec(47, false, 'A newer instance of this producer is active.'),
  INVALID_TXN_STATE: spec(48, false, 'The transaction is not in a state that allows this request.'),
  INVALID_PRODUCER_ID_MAPPING: spec(
    49,
    false,
    'The producer ID does not belong to the transactional ID, or the transactional ID has expired.',
  ),
  INVALID_TRANSACTION_TIMEOUT: spec(
    50,
    false,
    'The transaction timeout is larger than transaction.max.timeout.ms.',
  ),
  CONCURRENT_TRANSACTIONS: spec(
    51,
    true,
    'The previous transaction of this producer is still being completed.',
  ),
  TRANSACTION_COORDINATOR_FENCED: spec(
    52,
    false,
    'A newer transaction coordinator has already written markers for this producer.',
  ),
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: spec(
    53,
    false,
    'The principal is not authorized to use the transactional ID.',
  ),
  SECURITY_DISABLED: spec(54, false, 'No authorizer is configured.'),
  OPERATION_NOT_ATTEMPTED: spec(
    55,
    false,
    'The operation was not attempted, because the rest of the request reached the limit.',
  ),
  KAFKA_STORAGE_ERROR: spec(56, true, 'The disk or the object store has failed.'),
  LOG_DIR_NOT_FOUND: spec(57, false, 'The broker has no such log directory.'),
  SASL_AUTHENTICATION_FAILED: spec(58, false, 'The credentials are not valid.'),
  UNKNOWN_PRODUCER_ID: spec(59, false, 'The broker does not know this producer ID.'),
  REASSIGNMENT_IN_PROGRESS: spec(60, false, 'The partition is being reassigned.'),
  NON_EMPTY_GROUP: spec(68, false, 'The group has members.'),
  GROUP_ID_NOT_FOUND: spec(69, false, 'There is no group with this ID.'),
  TOPIC_DELETION_DISABLED: spec(73, false, 'Topics cannot be deleted, because delete.topic.enable is false.'),
  FENCED_LEADER_EPOCH: spec(74, true, 'The leader epoch in the request is older than that of the partition.'),
  UNKNOWN_LEADER_EPOCH: spec(
    75,
    true,
    'The leader epoch in the request is newer than the one this broker knows.',
  ),
  FETCH_SESSION_ID_NOT_FOUND: spec(70, true, 'The fetch session does not exist. Send a full fetch request.'),
  INVALID_FETCH_SESSION_EPOCH: spec(
    71,
    true,
    'The epoch of the fetch session is not the expected one. Send a full fetch request.',
  ),
  UNSUPPORTED_COMPRESSION_TYPE: spec(76, false, 'The compression type is not supported.'),
  STALE_BROKER_EPOCH: spec(77, false, 'The broker epoch belongs to an earlier registration.'),
  OFFSET_NOT_AVAILABLE: spec(78, true, 'The leader does not know its high watermark yet.'),
  MEMBER_ID_REQUIRED: spec(79, false, 'Join again with the member ID from this response.'),
  PREFERRED_LEADER_NOT_AVAILABLE: spec(80, true, 'The preferred leader is not in sync or not available.'),
  GROUP_MAX_SIZE_REACHED: spec(81, false, 'The group already has group.max.size members.'),
  FENCED_INSTANCE_ID: spec(82, false, 'Another member uses this group instance ID.'),
  ELIGIBLE_LEADERS_NOT_AVAILABLE: spec(83, true, 'No replica that can become leader is available.'),
  ELECTION_NOT_NEEDED: spec(84, true, 'The partition already has this leader.'),
  NO_REASSIGNMENT_IN_PROGRESS: spec(85, false, 'The partition is not being reassigned.'),
  GROUP_SUBSCRIBED_TO_TOPIC: spec(86, false, 'The group is subscribed to the topic.'),
  THROTTLING_QUOTA_EXCEEDED: spec(89, true, 'The quota is exceeded.'),
  INVALID_RECORD: spec(87, false, 'A record in the batch is not valid for the topic.'),
  RESOURCE_NOT_FOUND: spec(91, false, 'The resource does not exist.'),
  DUPLICATE_RESOURCE: spec(92, false, 'The request contains a resource more than once.'),
  UNSTABLE_OFFSET_COMMIT: spec(
    88,
    true,
    'The partition has offsets of a transaction that has not ended yet.',
  ),
  PRODUCER_FENCED: spec(90, false, 'A newer producer with the same transactional ID is active.'),
  UNACCEPTABLE_CREDENTIAL: spec(93, false, 'The credential does not meet the requirements.'),
  INVALID_UPDATE_VERSION: spec(95, false, 'The partition has changed; get its current state and try again.'),
  FEATURE_UPDATE_FAILED: spec(96, false, 'The level of the feature could not be changed.'),
  UNKNOWN_TOPIC_ID: spec(100, true, 'This server does not know the topic ID.'),
  DUPLICATE_BROKER_REGISTRATION: spec(101, false, 'Another running broker has this node ID.'),
  BROKER_ID_NOT_REGISTERED: spec(102, false, 'No broker with this ID is registered.'),
  INCONSISTENT_TOPIC_ID: spec(103, true, 'The topic ID does not belong to the topic name.'),
  INCONSISTENT_CLUSTER_ID: spec(104, false, 'The cluster ID belongs to another cluster.'),
  TRANSACTIONAL_ID_NOT_FOUND: spec(105, false, 'There is no transaction with this transactional ID.'),
  FETCH_SESSION_TOPIC_ID_ERROR: spec(
    106,
    true,
    'The fetch session names topics by ID and the request by name, or vice versa. Send a full fetch request.',
  ),
  INELIGIBLE_REPLICA: spec(
    107,
    false,
    'A replica whose broker is fenced, shutting down or registered again cannot be in sync.',
  ),
  NEW_LEADER_ELECTED: spec(108, false, 'The reassignment is complete, and another broker is now the leader.'),
  FENCED_MEMBER_EPOCH: spec(
    110,
    false,
    'The member epoch is not that of the member. Join again with epoch 0.',
  ),
  UNRELEASED_INSTANCE_ID: spec(111, false, 'An active member uses this group instance ID.'),
  UNSUPPORTED_ASSIGNOR: spec(112, false, 'The coordinator does not have this assignor.'),
  STALE_MEMBER_EPOCH: spec(
    113,
    false,
    'The member epoch is outdated. Try again after the next heartbeat response.',
  ),
  TRANSACTION_ABORTABLE: spec(120, false, 'The transaction cannot continue; abort it and start again.'),
  INVALID_RECORD_STATE: spec(121, false, 'The member does not hold the lock of the record any more.'),
  SHARE_SESSION_NOT_FOUND: spec(122, true, 'The share session does not exist. Begin a new one with epoch 0.'),
  INVALID_SHARE_SESSION_EPOCH: spec(
    123,
    true,
    'The epoch of the share session is not the expected one. Begin a new session with epoch 0.',
  ),
  FENCED_STATE_EPOCH: spec(124, false, 'The state of the share group has been replaced by a newer one.'),
  INVALID_REGULAR_EXPRESSION: spec(128, false, 'The regular expression for topic names is not valid.'),
  SHARE_SESSION_LIMIT_REACHED: spec(133, true, 'The broker has no room for another share session.'),
} as const satisfies Record<string, ErrorSpec>;

export type ErrorName = keyof typeof errorTable;

const byCode = new Map<number, ErrorName>(
  (Object.keys(errorTable) as ErrorName[]).map((name) => [errorTable[name].code, name]),
);

/** The error name for a wire code. Unknown codes map to `UNKNOWN_SERVER_ERROR`. */
export function errorName(code: number): ErrorName {
  return byCode.get(code) ?? 'UNKNOWN_SERVER_ERROR';
}

/** An expected error as a value: a name from the table and a specific message. */
export interface Failure {
  readonly ok: false;
  readonly error: ErrorName;
  readonly message: string;
}

export function failure(error: ErrorName, message: string = errorTable[error].message): Failure {
  return { ok: false, error, message };
}

/**
 * An expected error as an exception. `error` is its name, such as `NOT_ENOUGH_REPLICAS`. `code` and
 * `retriable` come from the error table.
 *
 * @example
 * if (error instanceof TidemarkError && error.retriable) console.log(`try again after ${error.error}`);
 */
export class TidemarkError extends Error {
  override readonly name = 'TidemarkError';
  readonly error: ErrorName;
  readonly code: number;
  readonly retriable: boolean;
  /** The message without the error name in front. */
  readonly detail: string;

  constructor(
    error: ErrorName,
    message: string = errorTable[error].message,
    options?: { readonly cause?: unknown },
  ) {
    super(`${error}: ${message}`, options);
    this.error = error;
    this.detail = message;
    this.code = errorTable[error].code;
    this.retriable = errorTable[error].retriable;
  }

  /** Turns an error value into an exception. */
  static from(value: Failure): TidemarkError {
    return new TidemarkError(value.error, value.message);
  }

  /** Returns `thrown` itself, or an UNKNOWN_SERVER_ERROR with it as the cause. */
  static wrap(thrown: unknown): TidemarkError {
    if (thrown instanceof TidemarkError) return thrown;
    return new TidemarkError('UNKNOWN_SERVER_ERROR', String(thrown), { cause: thrown });
  }
}

/** Refuses a call of which nothing was done. The client can repeat it after `pushbackMs`. */
export class ThrottledError extends TidemarkError {
  /** A whole number of ms that fits into the timers of clients. */
  readonly pushbackMs: number;

  constructor(message: string, waitMs: number) {
    super('THROTTLING_QUOTA_EXCEEDED', message);
    this.pushbackMs = Math.ceil(Math.min(waitMs, 2 ** 30));
  }
}

export function isFailure(value: unknown): value is Failure {
  return typeof value === 'object' && value !== null && (value as { readonly ok?: unknown }).ok === false;
}
