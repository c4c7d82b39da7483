// One broker of a test cluster: a server process that can be killed, frozen, isolated and restarted.
import type { ListenerAddresses, LocalNode } from '@tidemark/launcher';
import type { Guard } from './guard.ts';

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
  readonly #server: LocalNode;
  readonly #guard: Guard;
  readonly #hasPeers: boolean;
  /** Rejects the current start. */
  #fail: (error: unknown) => void = () => undefined;

  /** @internal */
  constructor(server: LocalNode, guard: Guard, hasPeers: boolean) {
    this.id = server.id;
    this.#server = server;
    this.#guard = guard;
    this.#hasPeers = hasPeers;
  }

  /** @internal */
  onSpawn(pid: number): void {
    this.#guard.call('watch', pid).catch(this.#fail);
    // If the whole cluster is being stopped, the guard may already have exited.
    void this.#server.ended().then(() => this.#guard.call('forget', pid).catch(() => undefined));
  }

  /** @internal */
  onListening({ PEER }: ListenerAddresses): void {
    if (!this.#hasPeers || PEER === undefined) return;
    this.#guard.call('moveTo', this.id, Number(PEER.slice(PEER.lastIndexOf(':') + 1))).catch(this.#fail);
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

  /**
   * Starts a stopped broker with its data, and resolves when it serves clients. Rejects if it is already
   * running or fails to start.
   */
  async start(): Promise<void> {
    if (this.#server.isRunning) throw new Error(`broker ${this.id} is running`);
    const failed = new Promise<never>((_resolve, reject) => {
      this.#fail = reject;
    });
    await Promise.race([this.#server.start(), failed]);
  }

  /**
   * Restarts the broker, with a clean shutdown if it is running. Resolves when it serves clients. Rejects if
   * it fails to start.
   */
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

  /**
   * Suspends the process (SIGSTOP) until `resume`. Connections stay open, but the broker does not respond.
   * Throws if it is not running.
   */
  freeze(): Promise<void> {
    this.#server.freeze();
    return Promise.resolve();
  }

  /** Continues the process (SIGCONT) after `freeze`. Throws if the broker is not running. */
  resume(): Promise<void> {
    this.#server.resume();
    return Promise.resolve();
  }

  /**
   * Drops all traffic between this broker and the others until `heal`. Clients can still reach it. Rejects in
   * a cluster with one broker.
   */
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

  /**
   * Refuses connections from peers, so that they notice immediately that the process has exited, as without
   * the guard in between.
   */
  async #refuse(): Promise<void> {
    if (this.#hasPeers) await this.#guard.call('refuse', this.id);
  }
}
