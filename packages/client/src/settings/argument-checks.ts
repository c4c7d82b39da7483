// Checks of the arguments of `connect()` and its queues and topics. JavaScript callers may pass anything.
import { inspect } from 'node:util';
import { isTopicName, queueNameProblem, TidemarkError } from '@tidemark/core';

const MAX_TOPIC_NAME_LENGTH = 249;

/** Throws INVALID_REQUEST unless the value is undefined or a whole number in the range. */
export function requireInteger(option: string, value: number | undefined, min: number, max = Infinity): void {
  if (value === undefined || (Number.isInteger(value) && value >= min && value <= max)) return;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new TidemarkError(
    'INVALID_REQUEST',
    `${option} is ${inspect(value)}; it must be a whole number ${range}`,
  );
}

/**
 * Throws INVALID_REQUEST unless `handler` is a function with at most one parameter. `usage` is the correct
 * call, for the error message.
 */
export function requireHandler(handler: unknown, usage: string): void {
  if (typeof handler !== 'function') {
    const text = `the handler is ${inspect(handler)}, not a function; call ${usage}`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  // Reject a `(job, done)` handler in the style of the Bull library. It returns before its work is done,
  // which would complete the job too early.
  if (handler.length > 1) {
    const text = `the handler has ${handler.length} parameters, but gets one argument and no done callback; remove the others, and return a promise for the work`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
}

/** Throws INVALID_REQUEST unless `value` is a string. `usage` is the correct call, for the error message. */
export function requireString(what: string, value: unknown, usage: string): void {
  if (typeof value === 'string') return;
  throw new TidemarkError('INVALID_REQUEST', `${what} is ${inspect(value)}, not a string; call ${usage}`);
}

/**
 * Throws INVALID_TOPIC_EXCEPTION unless `name` is a valid topic name that leaves room for `suffix`, such as
 * `-dead`.
 */
export function requireName(what: string, name: string, suffix = ''): void {
  const maxLength = MAX_TOPIC_NAME_LENGTH - suffix.length;
  if (typeof name === 'string' && isTopicName(name) && name.length <= maxLength) return;
  const text = `the name of the ${what} is ${inspect(name)}; use 1 to ${maxLength} letters, digits, '.', '_' and '-'`;
  throw new TidemarkError('INVALID_TOPIC_EXCEPTION', text);
}

/** Throws INVALID_TOPIC_EXCEPTION unless `name` is a valid queue name. */
export function requireQueueName(name: string): void {
  const problem = queueNameProblem(typeof name === 'string' ? name : '');
  if (problem !== undefined)
    throw new TidemarkError('INVALID_TOPIC_EXCEPTION', `the queue name ${inspect(name)} ${problem}`);
}

/**
 * Validates the name of a dead-letter topic. It must differ from the source topic, or dead letters would be
 * processed again forever.
 */
export function requireDeadLetterTopic(name: string, origin: string): void {
  requireName('dead-letter topic', name);
  if (name === origin)
    throw new TidemarkError('INVALID_REQUEST', `deadLetterTopic is ${name} itself; use another topic`);
}
