// The names of the topics that belong to a queue. Its jobs are in the topic with its own name, and its share
// group has that name, too.

import { isTopicName } from './ids.ts';
import { isInternalTopic } from './internal-topics.ts';

const SUFFIXES = { 'dead-letters': '-dead', 'job-events': '-job-events' } as const;
export const MAX_QUEUE_NAME_LENGTH = 249 - SUFFIXES['job-events'].length;

export type QueueTopicRole = 'jobs' | keyof typeof SUFFIXES;

export const deadLetterTopicName = (queue: string): string => queue + SUFFIXES['dead-letters'];
export const jobEventsTopicName = (queue: string): string => queue + SUFFIXES['job-events'];

/** The queue to which a topic with this name belongs if that queue exists, and what the topic stores. */
export function parseQueueTopicName(topic: string): {
  readonly queue: string;
  readonly role: QueueTopicRole;
} {
  for (const role of ['dead-letters', 'job-events'] as const) {
    if (topic.endsWith(SUFFIXES[role])) return { queue: topic.slice(0, -SUFFIXES[role].length), role };
  }
  return { queue: topic, role: 'jobs' };
}

/**
 * Why a queue cannot have this name, as the rest of a sentence that begins with the name. Undefined if it
 * can.
 */
export function queueNameProblem(name: string): string | undefined {
  if (!isTopicName(name) || name.length > MAX_QUEUE_NAME_LENGTH)
    return `is invalid; use 1 to ${MAX_QUEUE_NAME_LENGTH} letters, digits, '.', '_' and '-'`;
  if (isInternalTopic(name)) return 'is that of an internal topic; use another name';
  const { queue, role } = parseQueueTopicName(name);
  if (role === 'jobs') return undefined;
  return `is reserved for the ${role.replace('-', ' ')} of the queue ${queue}; use another ending, or bind a queue to that topic`;
}
