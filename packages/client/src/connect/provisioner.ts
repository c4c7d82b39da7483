// Creates topics and queues when they are first needed, and again if they were deleted. An application whose
// operator has prepared everything needs no permission to create.
import { setMaxListeners } from 'node:events';
import { fixedBackoff, retryOnThrow } from '@tidemark/async';
import { type Clock, parseQueueTopicName, TidemarkError } from '@tidemark/core';
import type { NewTopicSpec } from '../admin/admin-types.ts';
import { Admin } from '../admin-client.ts';
import { isDenied } from '../jobs/denied.ts';
import { BrokersUnreachable } from '../connection/first-contact.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { NamedObjects } from './named-objects.ts';
import { once } from './once.ts';
import { QueueDeclaration } from './queue-declaration.ts';
import { WriteStallDetector } from './write-stall-detector.ts';

/**
 * The record size limit of this client's producers and of the dead-letter topics that it creates. It is
 * generous because a dead letter is larger than its original record. Other topics keep their own limit.
 */
export const MAX_RECORD_BYTES = 8 * 1024 * 1024;
const RETRY_FOR_MS = 30_000;
const RETRY_BACKOFF_MS = 200;

/**
 * Returns the settings for a dead-letter topic. Retention is unlimited, because dead letters must stay until
 * a person has looked at them.
 */
export function deadLetterTopicSpec(name: string): NewTopicSpec {
  const configs = {
    'cleanup.policy': 'delete',
    'max.message.bytes': `${MAX_RECORD_BYTES}`,
    'retention.ms': '-1',
    'retention.bytes': '-1',
  };
  return { name, partitions: 1, configs };
}

interface DeclaredTopic {
  spec?: NewTopicSpec;
  /** The topic was deleted and could not be created again, so each use has to ask the broker again. */
  isLost?: boolean;
}

export class Provisioner {
  readonly admin: Admin;
  /** A topic whose writes stall may have been deleted, so it is set up again. */
  readonly writes: WriteStallDetector;
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  readonly #topics = new NamedObjects<DeclaredTopic>();
  readonly #queues = new NamedObjects<QueueDeclaration>();
  readonly #restoring = new Map<string, Promise<void>>();

  constructor(options: ClientOptions) {
    this.admin = new Admin(options);
    this.#clock = clockOf(options);
    this.writes = new WriteStallDetector(this.#clock, (topic) => void this.restoreTopic(topic));
    // Disable Node's warning about too many listeners, because any number of retries can wait on this signal.
    setMaxListeners(0, this.#closing.signal);
  }

  /**
   * Returns the shared declaration of a queue. The caller must keep a reference, because the cache is weak
   * and a deleted queue can only be recreated while its declaration exists.
   */
  queue(name: string): QueueDeclaration {
    return this.#queues.use(name, () => new QueueDeclaration(name, this.admin.queues, this.#clock));
  }

  /**
   * Returns a function that creates the topic unless it exists. The options are remembered at least as long
   * as that function.
   */
  declareTopic(spec: NewTopicSpec): () => Promise<void> {
    const topic = this.#topics.use(spec.name, () => ({}));
    // Remember the partition count now, because `Queue.bind` may create the topic before the returned
    // function is called.
    if (spec.partitions !== undefined) topic.spec ??= spec;
    const create = once(() => this.#createTopic((topic.spec = spec)));
    return () => (topic.isLost === true ? this.#renewTopic(topic) : create());
  }

  async #renewTopic(topic: DeclaredTopic): Promise<void> {
    try {
      if (topic.spec !== undefined) await this.#createTopic(topic.spec);
      topic.isLost = false;
    } catch (error) {
      topic.isLost = error instanceof TidemarkError && !error.retriable;
      throw error;
    }
  }

  /**
   * Creates a topic that is about to be read, unless it exists. A plain topic would prevent a queue with the
   * same name from being created. So this method first waits for a queue that this client is creating, and
   * never creates a topic whose name belongs to a queue's dead letters or job events.
   */
  async ensureSourceTopic(
    name: string,
    create = () => this.#createTopic(this.#topics.find(name)?.spec ?? { name }),
  ): Promise<void> {
    const { queue, role } = parseQueueTopicName(name);
    await this.#queues.find(queue)?.settled;
    if (role === 'jobs') await create();
  }

  #createTopic(topic: NewTopicSpec): Promise<void> {
    return this.retried(async () => {
      // Check and create explicitly. Automatic creation by the broker would ignore the partition count and
      // the settings.
      const [found] = await this.admin.topics.describeMany([topic.name]);
      const error = found?.error;
      // Ignore a missing permission to describe the topic. If it matters, the later produce or fetch request
      // reports it.
      if (error === undefined || isDenied(error)) return;
      if (error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
      const [created] = await this.admin.topics.createMany([topic]);
      if (created?.error !== undefined && created.error.error !== 'TOPIC_ALREADY_EXISTS') throw created.error;
    });
  }

  /**
   * Recreates a declared queue or topic if it was deleted. Never rejects, because the next use of the queue
   * or topic reports a permanent error.
   */
  restoreTopic(name: string): Promise<void> {
    const [queue, topic] = [this.#queues.find(name), this.#topics.find(name)];
    const restore = async (): Promise<void> =>
      queue?.isDeclared ? queue.renew() : topic && this.#renewTopic(topic);
    const restored =
      this.#restoring.get(name) ??
      restore()
        .catch(() => undefined)
        .then(() => void this.#restoring.delete(name));
    this.#restoring.set(name, restored);
    return restored;
  }

  declareDeadLetterTopic(name: string): () => Promise<void> {
    return this.declareTopic(deadLetterTopicSpec(name));
  }

  close(): Promise<void> {
    this.#closing.abort(new TidemarkError('INVALID_REQUEST', 'the client is closed'));
    this.writes.close();
    return this.admin.close();
  }

  /**
   * Retries an admin call after retriable errors. The admin client does not retry changes itself, so use this
   * only for idempotent changes.
   */
  retried<T>(work: () => Promise<T>): Promise<T> {
    const isRetriable = (error: unknown): boolean =>
      error instanceof TidemarkError && error.retriable && !(error instanceof BrokersUnreachable);
    const { signal } = this.#closing;
    const policy = { ...fixedBackoff(RETRY_BACKOFF_MS), timeoutMs: RETRY_FOR_MS, isRetriable, signal };
    return retryOnThrow(this.#clock, policy, work);
  }
}
