// One broker of a test cluster: a server process that can be killed, frozen, isolated and restarted.
import { join } from 'node:path';
import { ServerProcess } from '@tidemark/launcher';
import type { Guard } from './guard.ts';

export interface BrokerOptions {
  readonly id: number;
  /** The script of the `tidemark` command. */
  readonly command: string;
  readonly guard: Guard;
  readonly settings: Readonly<Record<string, string>>;
  /** `controller.quorum.voters`, or undefined in a cluster with one broker. */
  readonly voters: string | undefined;
}

/**
 * One broker of a test cluster, with methods that inject faults.
 *
 * @example
 * const broker = cluster.broker(2);
 * await broker.kill();
 * await broker.restart();
 */
export class TestBroker {
  readonly id: number;
  readonly #server: ServerProcess;
  readonly #guard: Guard;
  readonly #hasPeers: boolean;
  /** Rejects the current start. */
  #fail: (error: unknown) => void = () => undefined;

  /** @internal */
  constructor({ id, command, guard, settings, voters }: BrokerOptions) {
    this.id = id;
    this.#guard = guard;
    this.#hasPeers = voters !== undefined;
    this.#server = new ServerProcess(join(guard.folder, `broker-${id}`), {
      command: [command],
      isBackground: true,
      settings: (previous) => {
        const client = `CLIENT://${previous?.CLIENT ?? '127.0.0.1:0'}`;
        return {
          'node.id': `${id}`,
          // Peers connect through the guard, so this port can change at each start.
          ...(voters === undefined
            ? { listeners: client }
            : { listeners: `${client},PEER://127.0.0.1:0`, 'controller.quorum.voters': voters }),
          ...settings,
        };
      },
      onSpawn: (pid) => {
        guard.call('watch', pid).catch(this.#fail);
        // If the whole cluster is being stopped, the guard may already have exited.
        void this.#server.ended().then(() => guard.call('forget', pid).catch(() => undefined));
      },
      onListening: ({ PEER }) => {
        if (PEER === undefined) return;
        guard.call('moveTo', id, Number(PEER.slice(PEER.lastIndexOf(':') + 1))).catch(this.#fail);
      },
    });
  }

  /** `host:port` for clients. Stays the same after a restart. */
  get address(): string {
    return this.#server.address;
  }

  /** The ID of the broker's process. Changes with each start. */
  get pid(): number {
    return this.#server.pid;
  }

  /** True from the start to the exit of the process, even while it is frozen. */
  get isRunning(): boolean {
    return this.#server.isRunning;
  }

  /** The last 16,384 characters of the broker's log: warnings and errors as JSON lines. */
  get log(): string {
    return this.#server.stderr;
  }

  /** Starts a stopped broker with its data, and resolves when it serves clients. Rejects if it is already running or fails to start. */
  async start(): Promise<void> {
    if (this.#server.isRunning) throw new Error(`broker ${this.id} is running`);
    const failed = new Promise<never>((_resolve, reject) => {
      this.#fail = reject;
    });
    await Promise.race([this.#server.start(), failed]);
  }

  /** Restarts the broker, with a clean shutdown if it is running. Resolves when it serves clients. Rejects if it fails to start. */
  async restart(): Promise<void> {
    if (this.#server.isRunning) await this.stop();
    await this.start();
  }

  /** Shuts the broker down cleanly (SIGTERM). Other brokers take over its partitions first. */
  async stop(): Promise<void> {
    await this.#server.stop();
    await this.#refuse();
  }

  /** Kills the broker (SIGKILL). Its data is kept for `restart`. */
  async kill(): Promise<void> {
    await this.#server.kill();
    await this.#refuse();
  }

  /** Suspends the process (SIGSTOP) until `resume`. Connections stay open, but the broker does not respond. Throws if it is not running. */
  freeze(): Promise<void> {
    this.#server.freeze();
    return Promise.resolve();
  }

  /** Continues the process (SIGCONT) after `freeze`. Throws if the broker is not running. */
  resume(): Promise<void> {
    this.#server.resume();
    return Promise.resolve();
  }

  /** Drops all traffic between this broker and the others until `heal`. Clients can still reach it. Rejects in a cluster with one broker. */
  async isolate(): Promise<void> {
    if (!this.#hasPeers)
      throw new Error(
        'a cluster with one broker has no connections between brokers; start it with brokers: 3',
      );
    await this.#guard.call('set', this.id, 'stalled');
  }

  /** Restores the traffic between this broker and the others after `isolate`. */
  async heal(): Promise<void> {
    if (this.#hasPeers) await this.#guard.call('set', this.id, 'open');
  }

  /** Refuses connections from peers, so that they notice immediately that the process has exited, as without the guard in between. */
  async #refuse(): Promise<void> {
    if (this.#hasPeers) await this.#guard.call('refuse', this.id);
  }
}
