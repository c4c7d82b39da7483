// Creates topics and changes the settings of groups when they are first needed. It reads before it writes, so an application whose operator has
// prepared everything needs no permission to create or alter.
import { setMaxListeners } from 'node:events';
import { fixedBackoff, retryOnThrow } from '@tidemark/async';
import { type Clock, TidemarkError, withNamespaceFlag } from '@tidemark/core';
import type { ConfigAlteration, ConfigResourceRef, NewTopicSpec } from '../admin/admin-types.ts';
import { Admin } from '../admin/admin.ts';
import { BrokersUnreachable } from '../connection/first-contact.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { WriteStallDetector } from './write-stall-detector.ts';

/** Null removes a setting. */
export type ProvisionedConfigs = Readonly<Record<string, string | null>>;

/** The limit of the producers, and of topics for dead letters, which are larger than their records. Other topics have their own limit. */
export const MAX_RECORD_BYTES = 8 * 1024 * 1024;
const RETRY_FOR_MS = 30_000;
const RETRY_BACKOFF_MS = 200;

export const isDenied = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error.endsWith('AUTHORIZATION_FAILED');

/** Returns a function that runs `work` until it has succeeded once. Concurrent calls share a run. */
export function once<T>(work: () => Promise<T>): () => Promise<T> {
  let done: Promise<T> | undefined;
  return () =>
    (done ??= work().catch((error: unknown) => {
      done = undefined;
      throw error;
    }));
}

export class Provisioner {
  readonly admin: Admin;
  /** A topic whose writes stall may have been deleted, so it is set up again. */
  readonly writes: WriteStallDetector;
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  readonly #topics = new Map<string, NewTopicSpec>();
  readonly #restoring = new Map<string, Promise<void>>();

  constructor(options: ClientOptions) {
    this.admin = new Admin(options);
    this.#clock = clockOf(options);
    this.writes = new WriteStallDetector(this.#clock, (topic) => void this.restoreTopic(topic));
    // Any number of queues can wait for a retry.
    setMaxListeners(0, this.#closing.signal);
  }

  /** Does not change an existing topic. */
  async ensureTopic(topic: NewTopicSpec): Promise<void> {
    await this.createTopic(topic);
  }

  /** Like `ensureTopic`. Resolves with true if this call has created the topic. */
  createTopic(topic: NewTopicSpec): Promise<boolean> {
    this.#topics.set(topic.name, topic);
    return this.#createTopic(topic);
  }

  /** Like `ensureTopic`, for a topic whose options the caller does not know. */
  async ensureTopicNamed(name: string): Promise<void> {
    await this.#createTopic(this.#topics.get(name) ?? { name });
  }

  /** Remembers the options of a topic without creating it. */
  declareTopic(topic: NewTopicSpec): void {
    if (!this.#topics.has(topic.name)) this.#topics.set(topic.name, topic);
  }

  #createTopic(topic: NewTopicSpec): Promise<boolean> {
    return this.#retried(async () => {
      // A topic that the broker creates by itself would have neither the partitions nor the settings.
      const [found] = await this.admin.topics.describeMany([topic.name], { skipTopicCreation: true });
      const error = found?.error;
      // If the application needs a topic that it may not describe, that request reports it.
      if (error === undefined || isDenied(error)) return false;
      if (error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
      const [created] = await this.admin.topics.createMany([topic]);
      if (created?.error !== undefined && created.error.error !== 'TOPIC_ALREADY_EXISTS') throw created.error;
      return created?.error === undefined;
    });
  }

  /** Reads the topic's settings, because that read is linearizable. The metadata of a broker may lack a new topic. */
  async hasTopic(name: string): Promise<boolean> {
    return (await this.topicSettings(name)) !== undefined;
  }

  /** The settings that were set for the topic, or only `keys`. Undefined if it does not exist. */
  topicSettings(name: string, keys?: readonly string[]): Promise<ReadonlyMap<string, string> | undefined> {
    return this.#retried(() =>
      this.#describe({ type: 'topic', name }, keys).catch((error: unknown) => {
        if (error instanceof TidemarkError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined;
        throw error;
      }),
    );
  }

  /** Creates a topic of `ensureTopic` again if it was deleted. Never rejects: the calls that need it report their own errors. */
  restoreTopic(name: string): Promise<void> {
    const topic = this.#topics.get(name);
    if (topic === undefined) return Promise.resolve();
    const restored =
      this.#restoring.get(name) ??
      this.ensureTopic(topic)
        .catch(() => undefined)
        .then(() => void this.#restoring.delete(name));
    this.#restoring.set(name, restored);
    return restored;
  }

  /** Dead letters wait for a person, so retention does not delete them. Resolves with true if this call has created the topic. */
  ensureDeadLetterTopic(name: string): Promise<boolean> {
    const configs = {
      'cleanup.policy': 'delete',
      'max.message.bytes': `${MAX_RECORD_BYTES}`,
      'retention.ms': '-1',
      'retention.bytes': '-1',
    };
    return this.createTopic({ name, partitions: 1, configs });
  }

  /** `wanted` gets the settings that the topic or group has. It is called again if another client adds one of them meanwhile. Only changed values are written. */
  configure(
    resource: ConfigResourceRef,
    wanted: (own: ReadonlyMap<string, string>) => ProvisionedConfigs | Promise<ProvisionedConfigs>,
  ): Promise<void> {
    return this.#retried(async () => {
      const own = await this.#describe(resource);
      const settings = await wanted(own);
      const changes = Object.entries(settings).filter(([key, value]) => (own.get(key) ?? null) !== value);
      if (changes.length === 0) return;
      const expectedAbsent = Object.keys(settings).filter((key) => !own.has(key));
      await this.#alter({ resource, changes: Object.fromEntries(changes), expectedAbsent });
    });
  }

  /** The settings that were set for the topic or group. */
  settingsOf(resource: ConfigResourceRef): Promise<ReadonlyMap<string, string>> {
    return this.#retried(() => this.#describe(resource));
  }

  /** Writes the settings, also if they are unchanged. */
  alter(resource: ConfigResourceRef, changes: ProvisionedConfigs): Promise<void> {
    return this.#retried(() => this.#alter({ resource, changes }));
  }

  /** Adds items to settings that are lists. */
  append(resource: ConfigResourceRef, append: Readonly<Record<string, string>>): Promise<void> {
    return this.#retried(() => this.#alter({ resource, changes: {}, append }));
  }

  close(): Promise<void> {
    this.#closing.abort(new TidemarkError('INVALID_REQUEST', 'the client is closed'));
    this.writes.close();
    return this.admin.close();
  }

  async #describe(
    resource: ConfigResourceRef,
    keys?: readonly string[],
  ): Promise<ReadonlyMap<string, string>> {
    const described = await this.admin.configs.describe(resource, keys);
    const entries = described.entries.filter(({ source }) => source === `dynamic-${resource.type}`);
    return new Map(entries.map((entry) => [entry.name, entry.value]));
  }

  async #alter(alteration: ConfigAlteration): Promise<void> {
    const [altered] = await this.admin.configs.alterMany([alteration]);
    const error = altered?.error;
    if (error === undefined) return;
    if (error.error !== 'GROUP_AUTHORIZATION_FAILED') throw error;
    const flags = Object.entries(alteration.changes).map(([key, value]) =>
      value === null ? `--unset ${key}` : `--set ${key}=${value}`,
    );
    const remedy = withNamespaceFlag(
      this.admin.namespaces.current,
      `allow alter-configs, or let an operator run: tidemark group alter ${alteration.resource.name} ${flags.join(' ')}`,
    );
    throw new TidemarkError(error.error, `${error.detail}; ${remedy}`, { cause: error });
  }

  /** The admin client sends a change only once. These changes can be repeated. */
  #retried<T>(work: () => Promise<T>): Promise<T> {
    const isRetriable = (error: unknown): boolean =>
      error instanceof TidemarkError &&
      (error.retriable || error.error === 'INVALID_UPDATE_VERSION') &&
      !(error instanceof BrokersUnreachable);
    const { signal } = this.#closing;
    const policy = { ...fixedBackoff(RETRY_BACKOFF_MS), timeoutMs: RETRY_FOR_MS, isRetriable, signal };
    return retryOnThrow(this.#clock, policy, work);
  }
}
