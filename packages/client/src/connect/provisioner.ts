// Creates topics and queues when they are first needed, and again if they were deleted. An application whose operator has prepared everything needs
// no permission to create.
import { setMaxListeners } from 'node:events';
import { fixedBackoff, retryOnThrow } from '@tidemark/async';
import { type Clock, parseQueueTopicName, TidemarkError } from '@tidemark/core';
import type { NewTopicSpec } from '../admin/admin-types.ts';
import { Admin } from '../admin/admin.ts';
import { isDenied } from '../admin/denied.ts';
import { BrokersUnreachable } from '../connection/first-contact.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { NamedObjects } from './named-objects.ts';
import { once } from './once.ts';
import { QueueDeclaration } from './queue-declaration.ts';
import { WriteStallDetector } from './write-stall-detector.ts';

/** The limit of the producers, and of topics for dead letters, which are larger than their records. Other topics have their own limit. */
export const MAX_RECORD_BYTES = 8 * 1024 * 1024;
const RETRY_FOR_MS = 30_000;
const RETRY_BACKOFF_MS = 200;

/** Dead letters wait for a person, so retention does not delete them. */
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
    // Any number of queues can wait for a retry.
    setMaxListeners(0, this.#closing.signal);
  }

  /** The caller must keep the result, or a deleted queue may not be created again. */
  queue(name: string): QueueDeclaration {
    return this.#queues.use(name, () => new QueueDeclaration(name, this.admin.queues, this.#clock));
  }

  /** Returns a function that creates the topic unless it exists. The options are remembered at least as long as that function. */
  declareTopic(spec: NewTopicSpec): () => Promise<void> {
    const topic = this.#topics.use(spec.name, () => ({}));
    // `Queue.bind` can be the first use of the topic.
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
   * Prepares a topic for a reader. A plain topic would keep a queue with that name from being created. So this waits
   * for a queue that this client is creating, and never creates a topic for dead letters or job events.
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
      // A topic that the broker creates by itself would have neither the partitions nor the settings.
      const [found] = await this.admin.topics.describeMany([topic.name]);
      const error = found?.error;
      // If the application needs a topic that it may not describe, that request reports it.
      if (error === undefined || isDenied(error)) return;
      if (error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
      const [created] = await this.admin.topics.createMany([topic]);
      if (created?.error !== undefined && created.error.error !== 'TOPIC_ALREADY_EXISTS') throw created.error;
    });
  }

  /** Creates a queue, or a topic of `declareTopic`, again if it was deleted. Never rejects: its next setup reports a lasting error. */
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

  /** The admin client sends a change only once. These changes can be repeated. */
  retried<T>(work: () => Promise<T>): Promise<T> {
    const isRetriable = (error: unknown): boolean =>
      error instanceof TidemarkError && error.retriable && !(error instanceof BrokersUnreachable);
    const { signal } = this.#closing;
    const policy = { ...fixedBackoff(RETRY_BACKOFF_MS), timeoutMs: RETRY_FOR_MS, isRetriable, signal };
    return retryOnThrow(this.#clock, policy, work);
  }
}
