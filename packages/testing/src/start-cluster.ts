// `startCluster` starts real brokers for tests, each in its own process with a free port and a temporary
// folder.
import { mkdir } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePorts, LocalCluster, type NodeSpec } from '@tidemark/launcher';
import { Guard } from './guard.ts';
import { TestBroker } from './test-broker.ts';
import { testSettings } from './test-settings.ts';

export interface ClusterOptions {
  /** From 1 to 9. Default: 1. Each broker is also a controller, so the cluster needs a majority of them. */
  readonly brokers?: number;
  /** Broker settings by name, for all brokers. They override the default settings for tests. */
  readonly settings?: Readonly<Record<string, string>>;
}

const MAX_BROKERS = 9;

/**
 * The brokers that `startCluster` has started, each in its own process.
 *
 * @example
 * await using cluster = await startCluster({ brokers: 3 });
 * await using tidemark = connect(cluster.brokers);
 */
export class TestCluster {
  readonly #guard: Guard;
  readonly #brokers: readonly TestBroker[];
  readonly #releasePorts: () => void;
  #stopped: Promise<void> | undefined;

  /** @internal */
  constructor(guard: Guard, brokers: readonly TestBroker[], releasePorts: () => void) {
    this.#guard = guard;
    this.#brokers = brokers;
    this.#releasePorts = releasePorts;
  }

  /** `host:port` of each broker, for the `brokers` option of clients. */
  get brokers(): string[] {
    return this.#brokers.map(({ address }) => address);
  }

  /** Contains the data of all brokers in `broker-1` etc., and their object store in `objects`. */
  get folder(): string {
    return this.#guard.folder;
  }

  /** Returns the broker with this id, starting at 1. Throws a RangeError if there is none. */
  broker(id: number): TestBroker {
    const broker = this.#brokers[id - 1];
    if (broker === undefined) {
      throw new RangeError(`there is no broker ${id}: the cluster has brokers 1 to ${this.#brokers.length}`);
    }
    return broker;
  }

  /** Kills the brokers and removes their data. Later calls wait for the first one. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  /** Calls `stop` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    await Promise.all(this.#brokers.map((broker) => broker.kill()));
    this.#releasePorts();
    await this.#guard.close();
  }
}

/**
 * Starts a cluster and resolves when all brokers serve clients. Call `stop` at the end. If the test process
 * exits without calling it, the brokers and their data are removed as well. Rejects with a RangeError unless
 * `brokers` is from 1 to 9, and with an Error if a broker fails to start.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const { brokers: count = 1, settings = {} } = options;
  if (!Number.isInteger(count) || count < 1 || count > MAX_BROKERS) {
    throw new RangeError(`brokers is ${count}; it must be an integer from 1 to ${MAX_BROKERS}`);
  }
  const command = createRequire(import.meta.url).resolve('#tidemark');
  const guard = new Guard();
  const brokers: TestBroker[] = [];
  const reservation = new AbortController();
  const cluster = new TestCluster(guard, brokers, () => reservation.abort());
  try {
    const voters = count === 1 ? [] : await guard.call('link', count);
    const clientPorts = await freePorts(count, reservation.signal);
    // Peers connect through the guard, so the system can choose their ports. A single broker needs the
    // listener, too, for QueueService and RecordService.
    const [peerPort = 0] = count === 1 ? await freePorts(1, reservation.signal) : [];
    const specOf = (id: number): NodeSpec => ({
      id,
      directory: `broker-${id}`,
      ports: { CLIENT: clientPorts[id - 1]!, PEER: peerPort },
      onSpawn: (pid) => cluster.broker(id).onSpawn(pid),
      onListening: (listeners) => cluster.broker(id).onListening(listeners),
    });
    const objects = join(guard.folder, 'objects');
    await mkdir(objects, { recursive: true });
    const { nodes } = await LocalCluster.create({
      command: [command],
      directory: guard.folder,
      isBackground: true,
      nodes: Array.from({ length: count }, (_, at) => specOf(at + 1)),
      settings: {
        ...testSettings,
        'remote.log.storage.url': pathToFileURL(objects).href,
        'remote.backup.secret': 'only-for-development',
        ...settings,
      },
      // A single broker gets no list of voters, so that it has the defaults of a standalone node.
      votersSeenBy: (id) => Promise.resolve(voters[id - 1] ?? ''),
    });
    brokers.push(...nodes.map((node) => new TestBroker(node, guard, count > 1)));
    await Promise.all(brokers.map((broker) => broker.start()));
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}
