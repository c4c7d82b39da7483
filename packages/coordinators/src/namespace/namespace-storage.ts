// The storage of namespaces. While any namespace has a limit, each broker requests the sizes of the partitions that the others lead, once a second.
// A namespace can therefore exceed its limit by what it writes between two measurements.
import { PeriodicTask } from '@tidemark/async';
import { integer, listOf, struct, text } from '@tidemark/codec';
import { type BrokerId, failure, type Failure, isFailure } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { type BrokerCalls, brokerCalls, type CallContext, type ReplicaManager } from '@tidemark/replica';

const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 2_000;

type Sizes = readonly { readonly namespace: string; readonly bytes: number }[];
const sizesCodec = listOf(struct({ namespace: text, bytes: integer(Number.MAX_SAFE_INTEGER) }));

interface Options extends CallContext {
  readonly replicas: Pick<ReplicaManager, 'partition'>;
  readonly onError: (cause: unknown, doing: string) => void;
}

export class NamespaceStorage {
  readonly #options: Options;
  readonly #calls: BrokerCalls<object, Sizes>;
  /** A broker that does not respond keeps its last sizes until it is fenced. */
  #ofBrokers = new Map<BrokerId, Sizes>();
  #totals = new Map<string, number>();
  #measuring: Promise<ReadonlyMap<string, number>> | undefined;
  #task: PeriodicTask | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#calls = brokerCalls<object, Sizes>(options, {
      kind: requestKinds.namespaceStorage,
      timeoutMs: TIMEOUT_MS,
      request: struct({}),
      response: () => sizesCodec,
      handle: () => Promise.resolve(this.ledSizes()),
    });
  }

  /** Call it once the cluster has a namespace. Idempotent. */
  start(): void {
    const { clock, image, onError } = this.#options;
    const run = async (): Promise<void> => {
      const namespaces = [...image().access.namespaces.values()];
      if (namespaces.some(({ limits }) => limits.maxStorageBytes !== undefined)) await this.measure();
      else this.#totals.clear();
    };
    this.#task ??= new PeriodicTask(clock, INTERVAL_MS, run, (cause) =>
      onError(cause, 'measuring namespaces'),
    );
  }

  /** Returns the bytes by namespace. Partitions without a leader are missing. Concurrent calls share their requests. */
  measure(): Promise<ReadonlyMap<string, number>> {
    return (this.#measuring ??= this.#measure().finally(() => (this.#measuring = undefined)));
  }

  async #measure(): Promise<ReadonlyMap<string, number>> {
    const brokers = this.#options
      .image()
      .brokers()
      .filter(({ fenced }) => !fenced);
    const measured = brokers.map(async ({ id }) => {
      const sizes = await this.#calls.call(id, {});
      return [id, isFailure(sizes) ? (this.#ofBrokers.get(id) ?? []) : sizes] as const;
    });
    this.#ofBrokers = new Map(await Promise.all(measured));
    this.#totals = sumByNamespace([...this.#ofBrokers.values()].flat());
    return this.#totals;
  }

  /** The sizes of the partitions that this broker leads. */
  ledSizes(): Sizes {
    const { self, replicas } = this.#options;
    const image = this.#options.image();
    const sizes = [...image.topics()].flatMap(({ name, partitions }) => {
      const namespace = image.namespaceOf(name)?.name;
      if (namespace === undefined) return [];
      return partitions
        .filter(({ leader }) => leader === self)
        .map(({ partition }) => ({
          namespace,
          bytes: replicas.partition(name, partition)?.log.sizeBytes ?? 0,
        }));
    });
    return Array.from(sumByNamespace(sizes), ([namespace, bytes]) => ({ namespace, bytes }));
  }

  /** Returns POLICY_VIOLATION if the namespace of the topic is full. */
  check(topic: string): Failure | undefined {
    const namespace = this.#options.image().namespaceOf(topic);
    const limit = namespace?.limits.maxStorageBytes;
    if (namespace === undefined || limit === undefined) return undefined;
    const bytes = this.#totals.get(namespace.name) ?? 0;
    if (bytes < limit) return undefined;
    return failure(
      'POLICY_VIOLATION',
      `namespace ${namespace.name} stores ${bytes} bytes and has a limit of ${limit}: delete a topic, lower its retention, or raise --max-storage of the namespace`,
    );
  }

  async close(): Promise<void> {
    await this.#task?.close();
  }
}

function sumByNamespace(sizes: Sizes): Map<string, number> {
  const totals = new Map<string, number>();
  for (const { namespace, bytes } of sizes) totals.set(namespace, (totals.get(namespace) ?? 0) + bytes);
  return totals;
}
