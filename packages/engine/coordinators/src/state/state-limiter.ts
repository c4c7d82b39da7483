// Exchanges between the brokers what they store, once a second, for two kinds of limits: the memory for
// stored state, which `StateMemory` enforces, and the storage, groups and transactional IDs of namespaces. A
// namespace can exceed a limit by what it adds between two measurements. A cluster that is far from all
// limits sends nothing.
import { PeriodicTask } from '@tidemark/async';
import { exceedsMaxStringBytes, listOf, struct, type CodecValue, integer } from '@tidemark/codec';
import { MAX_INT32, type BrokerId, confirmedTime, failure, type Failure, isFailure } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { type BrokerCalls, brokerCalls, type CallContext } from '@tidemark/replica';
import {
  localUsage,
  type NamespaceUsage,
  type Resource,
  usageCodec,
  type UsageSources,
} from '../namespace/local-usage.ts';
import { partitionSizeCodec, type StateMemory } from './state-memory.ts';

const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 2_000;
/** Writes with `usesReserve` are accepted until the namespace stores this multiple of its storage limit. */
const RESERVE_FACTOR = 2;

const COUNT_LIMITS = {
  groups: { limitName: 'maxGroups', noun: 'groups', remedy: 'delete a group, or raise --max-groups' },
  transactionalIds: {
    limitName: 'maxTransactionalIds',
    noun: 'transactional IDs',
    remedy: 'wait until unused IDs expire (transactional.id.expiration.ms), or raise --max-transactional-ids',
  },
} as const;

const requestCodec = struct({
  from: integer<BrokerId>(MAX_INT32),
  sizes: listOf(partitionSizeCodec),
});
const responseCodec = struct({ sizes: listOf(partitionSizeCodec), namespaces: listOf(usageCodec) });

interface Options extends CallContext, UsageSources {
  readonly memory: StateMemory;
  readonly onError: (cause: unknown, doing: string) => void;
}

export class StateLimiter {
  readonly #options: Options;
  readonly #calls: BrokerCalls<CodecValue<typeof requestCodec>, CodecValue<typeof responseCodec>>;
  /**
   * Map from broker ID to its latest reported usage of each namespace. If a broker does not respond, its
   * previous report counts until it is fenced.
   */
  readonly #usage = new Map<BrokerId, ReadonlyMap<string, NamespaceUsage>>();
  /** The names that this broker has admitted since the last measurement, by resource and namespace. */
  readonly #admitted = new Map<string, Set<string>>();
  #measuring: Promise<void> | undefined;
  readonly #task: PeriodicTask;

  constructor(options: Options) {
    this.#options = options;
    const { clock, memory, onError } = options;
    this.#calls = brokerCalls<CodecValue<typeof requestCodec>, CodecValue<typeof responseCodec>>(options, {
      kind: requestKinds.stateUsage,
      timeoutMs: TIMEOUT_MS,
      request: requestCodec,
      response: () => responseCodec,
      handle: ({ from, sizes }) => {
        memory.report(from, sizes);
        return Promise.resolve({ sizes: memory.sizes(), namespaces: this.localUsage() });
      },
    });
    const failed = (cause: unknown): void => onError(cause, 'measuring stored state');
    this.#task = new PeriodicTask(clock, INTERVAL_MS, () => this.#update(), failed);
    memory.onExchangeDue = () => {
      if (this.#measuring === undefined) this.measure().catch(failed);
    };
  }

  /** Updates `used`. Partitions without a leader are missing. Concurrent calls share their requests. */
  measure(): Promise<void> {
    return (this.#measuring ??= this.#measure().finally(() => (this.#measuring = undefined)));
  }

  /** Returns how much of a resource the namespace used on all brokers together at the last measurement. */
  used(namespace: string, resource: Resource): number {
    let total = 0;
    for (const ofBroker of this.#usage.values()) total += ofBroker.get(namespace)?.[resource] ?? 0;
    return total;
  }

  localUsage(): readonly NamespaceUsage[] {
    return localUsage(this.#options);
  }

  /** Returns POLICY_VIOLATION if the namespace of the topic is full. See `StorageLimit`. */
  checkStorage(topic: string, options?: { readonly usesReserve: boolean }): Failure | undefined {
    const namespace = this.#options.image().namespaceOf(topic);
    const limit = namespace?.limits.maxStorageBytes;
    if (namespace === undefined || limit === undefined) return undefined;
    const bytes = this.used(namespace.name, 'storageBytes');
    if (bytes < (options?.usesReserve === true ? RESERVE_FACTOR * limit : limit)) return undefined;
    return failure(
      'POLICY_VIOLATION',
      `namespace ${namespace.name} stores ${bytes} bytes and has a limit of ${limit}: delete a topic, lower its retention, or raise --max-storage of the namespace`,
    );
  }

  /**
   * Counts a new group or transactional ID, or returns POLICY_VIOLATION. Calls `isNew` only if there is a
   * limit.
   */
  admit(resource: keyof typeof COUNT_LIMITS, name: string, isNew: () => boolean): Failure | undefined {
    const { limitName, noun, remedy } = COUNT_LIMITS[resource];
    const namespace = this.#options.image().namespaceOf(name);
    const limit = namespace?.limits[limitName];
    if (namespace === undefined || limit === undefined || !isNew()) return undefined;
    const key = `${resource} ${namespace.name}`;
    const admitted = this.#admitted.get(key) ?? new Set();
    const count = this.used(namespace.name, resource) + admitted.size;
    if (count >= limit && !admitted.has(name)) {
      return failure(
        'POLICY_VIOLATION',
        `namespace ${namespace.name} has ${count} ${noun} and a limit of ${limit}: ${remedy} of the namespace`,
      );
    }
    // Do not keep an oversized name in memory. The coordinator rejects it anyway.
    if (!exceedsMaxStringBytes(name)) this.#admitted.set(key, admitted.add(name));
    return undefined;
  }

  async close(): Promise<void> {
    this.#options.memory.onExchangeDue = undefined;
    await this.#task.close();
  }

  async #update(): Promise<void> {
    const { image, memory } = this.#options;
    const hasLimits = [...image().access.namespaces.values()].some(
      ({ limits }) =>
        (limits.maxStorageBytes ?? limits.maxGroups ?? limits.maxTransactionalIds) !== undefined,
    );
    if (memory.update() || hasLimits) await this.measure();
    else this.#usage.clear();
    await this.#removeUnusedSessions();
  }

  /**
   * Makes room in namespaces that have reached their limit of transactional IDs. It removes generated IDs
   * that have been unused for their session timeout, which belong to crashed or idle processes.
   */
  async #removeUnusedSessions(): Promise<void> {
    const { clock, image, transactions } = this.#options;
    const full = new Set<string | undefined>();
    for (const { name, limits } of image().access.namespaces.values())
      if (this.used(name, 'transactionalIds') >= (limits.maxTransactionalIds ?? Infinity)) full.add(name);
    if (full.size === 0) return;
    await transactions.remove(
      (id, { sessionTimeoutMs = Infinity, updateTimestampMs }) =>
        confirmedTime(clock, clock.wallMs(), updateTimestampMs) - updateTimestampMs >= sessionTimeoutMs &&
        full.has(image().namespaceOf(id)?.name),
    );
  }

  async #measure(): Promise<void> {
    const { self, image, memory } = this.#options;
    const others = image()
      .brokers()
      .flatMap(({ id, fenced }) => (fenced || id === self ? [] : [id]));
    const endExchange = memory.beginExchange();
    const request = { from: self, sizes: memory.sizes() };
    const responses = await Promise.all(
      others.map(async (id) => {
        const response = await this.#calls.call(id, request);
        if (!isFailure(response)) memory.report(id, response.sizes);
        return response;
      }),
    );
    endExchange();
    for (const id of this.#usage.keys()) if (!others.includes(id)) this.#usage.delete(id);
    for (const [at, response] of responses.entries()) {
      if (!isFailure(response)) this.#usage.set(others[at]!, byNamespace(response.namespaces));
    }
    // Measure the local usage and clear `#admitted` without an `await` in between, so that no name counts in
    // both.
    this.#usage.set(self, byNamespace(this.localUsage()));
    this.#admitted.clear();
  }
}

const byNamespace = (all: readonly NamespaceUsage[]): ReadonlyMap<string, NamespaceUsage> =>
  new Map(all.map((usage) => [usage.namespace, usage]));
