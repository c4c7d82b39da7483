// Handles the first message of ProduceRecordStream, which begins a session or resumes one from its token.

import type { TopicImage } from '@tidemark/controller';
import { isFailure, TidemarkError } from '@tidemark/core';
import type { AcksOutput, ProducerStartOutput } from '@tidemark/messages';
import type { BrokerContext } from '../../node-context.ts';
import { invalidTokenError, openToken } from '../../public/token.ts';
import type { ApiCall } from '../../request.ts';
import { syncMetadata } from '../linearizable-reads.ts';
import { MAX_SESSION_TOPICS, ProducerSession } from './producer-session.ts';
import { findWritableTopic, requestedAcks, resolveWritableTopic } from './writable-topic.ts';

export interface StartedProducer {
  readonly acks: AcksOutput;
  readonly session: ProducerSession;
  readonly topics: ReadonlyMap<string, Pick<TopicImage, 'id' | 'name'>>;
  readonly resendCount: number;
}

/**
 * Validates the `start` message, and begins or resumes a session. On failure, throws the `TidemarkError` to
 * send to the client.
 */
export async function startProducer(
  context: BrokerContext,
  call: ApiCall,
  start: ProducerStartOutput,
): Promise<StartedProducer> {
  const acks = requestedAcks(start.acks);
  const problem = findProblem(start, acks);
  if (problem !== undefined) throw new TidemarkError('INVALID_REQUEST', problem);
  const names = [...new Set(start.topics)];
  const { session, topics } = await (start.resumeToken.length === 0
    ? begin(context, call, names)
    : resume(context, call, names, start.resumeToken));
  const byName = new Map(topics.map(({ id, name }) => [name, { id, name }]));
  return { acks, session, topics: byName, resendCount: start.resendCount };
}

function findProblem(
  { topics, resumeToken, resendCount }: ProducerStartOutput,
  acks: AcksOutput,
): string | undefined {
  if (topics.length === 0 || topics.length > MAX_SESSION_TOPICS) {
    return `start.topics has ${topics.length} names; list the 1 to ${MAX_SESSION_TOPICS} topics of this stream`;
  }
  if (resendCount < 0) return `start.resend_count is ${resendCount}; use 0 or more`;
  if (resumeToken.length === 0) {
    return resendCount === 0
      ? undefined
      : `start.resend_count is ${resendCount}, but there is no resume_token; set both or neither`;
  }
  return acks === 'ACKS_ALL'
    ? undefined
    : `a stream with ${acks} cannot be resumed; use ACKS_ALL, or no resume_token`;
}

interface OpenedSession {
  readonly session: ProducerSession;
  readonly topics: readonly TopicImage[];
}

async function begin(
  context: BrokerContext,
  call: ApiCall,
  names: readonly string[],
): Promise<OpenedSession> {
  const topics: TopicImage[] = [];
  for (const topic of names) topics.push(await resolveWritableTopic(context, call, { topic }));
  const producerId = await context.producerIds.next();
  if (isFailure(producerId)) throw TidemarkError.from(producerId);
  return { session: new ProducerSession(producerId, topics), topics };
}

async function resume(
  context: BrokerContext,
  { caller }: ApiCall,
  names: readonly string[],
  token: Uint8Array,
): Promise<OpenedSession> {
  const open = (): OpenedSession | undefined => {
    const topics = names.flatMap((topic) => findWritableTopic(context, caller, { topic }) ?? []);
    const session = ProducerSession.decode(openToken('producer', context.clusterId, 'resume_token', token));
    if (session === undefined) throw invalidTokenError('producer', 'resume_token');
    // Reject a token whose producer ID has not been allocated yet, because that ID would later be given to
    // another producer.
    const isKnown =
      session.producerId < context.metadata.image.nextProducerId && topics.length === names.length;
    return isKnown && session.matches(topics) ? { session, topics } : undefined;
  };
  const opened = open() ?? (await syncMetadata(context).then(open));
  if (opened !== undefined) return opened;
  throw new TidemarkError(
    'UNKNOWN_TOPIC_ID',
    'resume_token is not for the topics in start.topics: one was deleted, or the list has changed; start without a token',
  );
}
