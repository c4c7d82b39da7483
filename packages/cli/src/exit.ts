// The exit codes of commands, and the error that commands throw. The error contains a message and a hint for
// the next step, and `run-command-line.ts` prints both. `toCommandFailure` converts all other errors.
import type { BrokersUnreachable } from '@tidemark/client';
import { TidemarkError, type ErrorName } from '@tidemark/core';
import { operationErrorHint, isOperationError } from './operation-hints.ts';

/** Scripts depend on these values, so they must not change. */
export const exitCodes = { ok: 0, failure: 1, usage: 2, unhealthy: 3, notFound: 4 } as const;
export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';
  readonly exitCode: ExitCode;
  /** How to fix the problem, usually a command. */
  readonly hint: string | undefined;

  constructor(
    message: string,
    options: {
      readonly exitCode?: ExitCode;
      readonly hint?: string | undefined;
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.exitCode = options.exitCode ?? exitCodes.failure;
    this.hint = options.hint;
  }
}

export function usageFailure(message: string, hint?: string): CommandFailure {
  return new CommandFailure(message, { exitCode: exitCodes.usage, hint });
}

const NO_SERVER = 'start a server with `tidemark dev`, or name another address with --brokers';

const hints: Partial<Readonly<Record<ErrorName, string>>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'see what exists with `tidemark topic list`, or `tidemark topic create NAME`',
  TOPIC_ALREADY_EXISTS: 'look at it with `tidemark topic describe NAME`',
  NETWORK_EXCEPTION: NO_SERVER,
  BROKER_NOT_AVAILABLE: NO_SERVER,
  LEADER_NOT_AVAILABLE: 'find the cause with `tidemark partition explain TOPIC:PARTITION`',
  PREFERRED_LEADER_NOT_AVAILABLE: 'find the cause with `tidemark partition explain TOPIC:PARTITION`',
  ELIGIBLE_LEADERS_NOT_AVAILABLE: 'find the cause with `tidemark partition explain TOPIC:PARTITION`',
  REQUEST_TIMED_OUT: 'check the cluster with `tidemark cluster health`, or wait longer with --timeout',
  OFFSET_OUT_OF_RANGE: 'list its offsets with `tidemark topic describe NAME`',
  INVALID_CONFIG: 'all settings and their values are in docs/reference/configuration.md',
  INVALID_REPLICATION_FACTOR: 'list the brokers with `tidemark broker list`',
  INVALID_REPLICA_ASSIGNMENT: 'list the brokers with `tidemark broker list`',
  BROKER_ID_NOT_REGISTERED: 'list the brokers with `tidemark broker list`',
  REASSIGNMENT_IN_PROGRESS: 'list the moves with `tidemark reassign status`',
  NO_REASSIGNMENT_IN_PROGRESS: 'list the moves with `tidemark reassign status`',
  GROUP_ID_NOT_FOUND: 'list the groups with `tidemark group list`; the first member creates a group',
  INCONSISTENT_GROUP_PROTOCOL:
    'show its type with `tidemark group list`; a share group is read with `tidemark consume TOPIC -q GROUP`',
  TRANSACTIONAL_ID_NOT_FOUND: 'list the transactional IDs with `tidemark transaction list`',
  NON_EMPTY_GROUP: 'list its members with `tidemark group describe GROUP`',
  UNKNOWN_MEMBER_ID: 'list the members with `tidemark group describe GROUP`',
  COORDINATOR_NOT_AVAILABLE: 'check the brokers with `tidemark cluster health`',
  COORDINATOR_LOAD_IN_PROGRESS: 'try again in a moment; it reads the offsets of its groups',
  NOT_CONTROLLER: 'there is no active controller; check the quorum with `tidemark quorum status`',
  NOT_ENOUGH_REPLICAS:
    'find the missing replicas with `tidemark cluster health`, or wait for them with --timeout',
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 'list the in-sync replicas with `tidemark topic describe NAME`',
  KAFKA_STORAGE_ERROR: 'find the cause with `tidemark cluster health`',
  THROTTLING_QUOTA_EXCEEDED: 'list the quotas with `tidemark quota list`, or try again in a moment',
  SASL_AUTHENTICATION_FAILED:
    'check the login with `tidemark profile show`, or put it in a file: --command-config client.properties',
  CLUSTER_AUTHORIZATION_FAILED:
    'an operator can allow it with `tidemark acl add --allow User:NAME --cluster --operation OPERATION`',
  GROUP_AUTHORIZATION_FAILED:
    'allow it with `tidemark acl add --allow User:NAME --group NAME --operation read`',
  TOPIC_AUTHORIZATION_FAILED:
    'allow it with `tidemark acl add --allow User:NAME --topic NAME --operation OPERATION`',
  MESSAGE_TOO_LARGE: 'raise max.message.bytes with `tidemark topic alter NAME --set max.message.bytes=BYTES`',
};

const usageErrors: ReadonlySet<ErrorName> = new Set(['INVALID_TOPIC_EXCEPTION', 'INVALID_REQUIRED_ACKS']);
const notFoundErrors: ReadonlySet<ErrorName> = new Set([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'GROUP_ID_NOT_FOUND',
  'TRANSACTIONAL_ID_NOT_FOUND',
]);

/**
 * Hint for an address at which something unexpected is listening. The error message already says what that
 * is.
 */
const OTHER_CONNECTION = 'give the address with --brokers HOST:PORT, and client settings with -X name=value';

/**
 * Matches errors caused by an access mode or a namespace. They have the same codes as ACL denials, but adding
 * an ACL would not help.
 */
const CAUSES_BEYOND_ACLS = /access\.mode=|\(the user is (confined|locked)/;

/**
 * Extracts the denied ACL operation from an error message. A denied `describe` is ignored, because it is only
 * the first check, and the other operations imply it.
 */
function deniedOperation(message: string): string | undefined {
  const configs = /may not (alter|describe) the configuration of /.exec(message);
  return configs ? `${configs[1]!}-configs` : /may not (read|write|create|delete|alter) /.exec(message)?.[1];
}

function hintOf(error: TidemarkError): string | undefined {
  if (CAUSES_BEYOND_ACLS.test(error.message)) return undefined;
  // The name of a queue is taken. No setting helps, and the message has the next step.
  if (error.error === 'INVALID_CONFIG' && error.message.includes('--adopt')) return undefined;
  // The usual hint names `max.message.bytes`, but other size limits cause the same error code.
  if (error.error === 'MESSAGE_TOO_LARGE' && !error.message.includes('max.message.bytes'))
    return 'send smaller records, or raise the setting that the error names';
  // Checks the error's fields, because importing its class would load the client library with every command.
  const { addresses = [] } = error as Partial<BrokersUnreachable>;
  const isMismatch =
    error.error === 'NETWORK_EXCEPTION' && addresses.some(({ state }) => state === 'mismatch');
  if (isMismatch) return OTHER_CONNECTION;
  if (addresses.some(({ cause }) => cause.includes('may be starting')))
    return 'check the address against `listeners`, start all voters of a new cluster, or wait for the nodes with --timeout';
  const hint = hints[error.error];
  const operation = deniedOperation(error.message);
  return operation === undefined ? hint : hint?.replace(/--operation \w+/, `--operation ${operation}`);
}

/** Converts an error into an exit code, message and hint. The original error is kept as the cause. */
export function toCommandFailure(error: unknown): CommandFailure {
  if (error instanceof CommandFailure) return error;
  if (isOperationError(error)) {
    const { exit, hint } = operationErrorHint(error.problem);
    // A failed resend only wraps another error, so the exit code and hint come from its cause.
    const advice =
      error.problem.type === 'resend-failed'
        ? toCommandFailure(error.cause)
        : { exitCode: exitCodes[exit], hint };
    return new CommandFailure(error.message, { exitCode: advice.exitCode, hint: advice.hint, cause: error });
  }
  if (error instanceof TidemarkError) {
    const exitCode = usageErrors.has(error.error)
      ? exitCodes.usage
      : notFoundErrors.has(error.error)
        ? exitCodes.notFound
        : exitCodes.failure;
    return new CommandFailure(error.message, { exitCode, hint: hintOf(error), cause: error });
  }
  if (error instanceof Error) {
    const code = 'code' in error && typeof error.code === 'string' ? error.code : undefined;
    const exitCode = code === 'ENOENT' ? exitCodes.notFound : exitCodes.failure;
    return new CommandFailure(error.message, { exitCode, cause: error });
  }
  return new CommandFailure(String(error), { cause: error });
}
