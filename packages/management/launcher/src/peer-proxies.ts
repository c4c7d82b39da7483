// TCP proxies between the nodes of a cluster, one for each ordered pair. They can delay, stall, reset or
// refuse connections without special privileges. The link from A to B carries the connections opened by A,
// with their data in both directions.
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from './free-ports.ts';
import { resetConnection } from './reset-connection.ts';

/**
 * `stalled` holds data back, like a network that drops packets. `cut` resets connections and accepts no new
 * ones.
 */
export type PeerLinkMode = 'open' | 'stalled' | 'cut';

/**
 * The direction of data on a connection: away from the node that opened it (`there`) or towards it (`back`).
 */
type Direction = 'there' | 'back';

const PORT_WAIT_MS = 5_000;

/** A TCP proxy in front of one port. */
export class PeerLink {
  readonly #server: Server;
  /** Sockets with the direction of the data that is read from them. */
  readonly #sockets = new Map<Socket, Direction>();
  #state: PeerLinkMode = 'open';
  /** Data in this direction is held back while the other direction still works. */
  #held: Direction | undefined;
  readonly #reservation = new AbortController();
  #ownPort: number | undefined;
  #delayMs = 0;
  #port: number;
  /** Connections that arrived before the target port was known. */
  readonly #early = new Set<Socket>();

  /** `port` is the target node's port, or 0 if it is not known yet. */
  constructor(port: number) {
    this.#port = port;
    this.#server = createServer((from) => {
      from.on('error', () => from.destroy());
      if (this.#state === 'cut') resetConnection(from);
      else if (this.#port === 0) this.#wait(from);
      else this.#carry(from);
    });
  }

  /** Sets the node's new port. */
  moveTo(port: number): void {
    this.#port = port;
    for (const from of this.#early) this.#carry(from);
    this.#early.clear();
  }

  async listen(): Promise<number> {
    this.#ownPort ??= (await freePorts(1, this.#reservation.signal))[0]!;
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject).listen(this.#ownPort, '127.0.0.1', () => {
        this.#server.off('error', reject);
        resolve();
      });
    });
    return this.#ownPort;
  }

  /** Refuses connections, as if the target process had exited. */
  async refuse(): Promise<void> {
    for (const socket of [...this.#sockets.keys(), ...this.#early]) resetConnection(socket);
    if (!this.#server.listening) return;
    await new Promise((resolve) => this.#server.close(resolve));
  }

  /** Accepts connections on the same port again. Waits up to 5 s if another process is using it. */
  async accept(): Promise<void> {
    const deadline = performance.now() + PORT_WAIT_MS;
    while (!this.#server.listening) {
      try {
        await this.listen();
      } catch (error) {
        if (performance.now() > deadline) throw error;
        await pause(100);
      }
    }
  }

  set(state: PeerLinkMode, delayMs = 0, held?: Direction): void {
    this.#state = state;
    this.#delayMs = delayMs;
    this.#held = held;
    for (const [socket, direction] of this.#sockets) {
      if (state === 'cut') resetConnection(socket);
      else if (this.#isHeld(direction)) socket.pause();
      else socket.resume();
    }
  }

  async close(): Promise<void> {
    this.set('cut');
    await this.refuse();
    this.#reservation.abort();
  }

  #wait(from: Socket): void {
    this.#early.add(from);
    from.once('close', () => this.#early.delete(from));
  }

  #carry(from: Socket): void {
    const to = connect(this.#port, '127.0.0.1');
    this.#pipe(from, to, 'there');
    this.#pipe(to, from, 'back');
  }

  #isHeld(direction: Direction): boolean {
    return this.#state === 'stalled' || this.#held === direction;
  }

  #pipe(from: Socket, to: Socket, direction: Direction): void {
    this.#sockets.set(from, direction);
    from.setNoDelay(true);
    // Data is always delivered in order, even if the delay changes, because TCP never reorders data within a
    // connection.
    const waiting: { readonly bytes: Buffer; readonly dueMs: number }[] = [];
    let timer: NodeJS.Timeout | undefined;
    const pump = (): void => {
      timer = undefined;
      while (waiting.length > 0 && !to.destroyed) {
        const { bytes, dueMs } = waiting[0]!;
        const leftMs = dueMs - performance.now();
        if (leftMs > 0) {
          timer = setTimeout(pump, leftMs);
          return;
        }
        waiting.shift();
        if (to.write(bytes)) continue;
        from.pause();
        to.once('drain', () => {
          if (!this.#isHeld(direction)) from.resume();
        });
      }
    };
    from.on('data', (bytes) => {
      waiting.push({ bytes, dueMs: performance.now() + this.#delayMs });
      if (timer === undefined) pump();
    });
    if (this.#isHeld(direction)) from.pause();
    const end = (): void => {
      this.#sockets.delete(from);
      from.destroy();
      to.destroy();
    };
    // Both sides can reset the connection at any time, which the link forwards.
    from.on('error', end).on('close', end);
  }
}

export class PeerProxies {
  readonly #links = new Map<string, PeerLink>();

  /**
   * Returns `controller.quorum.voters` for node `id`, with its own port and links to the other nodes. A port
   * of 0 is not known yet. Connections to it wait for `moveTo`.
   */
  async votersSeenBy(id: number, peerPorts: ReadonlyMap<number, number>): Promise<string> {
    const seen: string[] = [];
    for (const [other, port] of peerPorts) {
      if (other === id && port !== 0) {
        seen.push(`${other}@127.0.0.1:${port}`);
        continue;
      }
      const link = new PeerLink(port);
      const old = this.#links.get(`${id}>${other}`);
      await old?.close();
      this.#links.set(`${id}>${other}`, link);
      seen.push(`${other}@127.0.0.1:${await link.listen()}`);
    }
    return seen.join(',');
  }

  /** Sets the port on which node `id` now listens. */
  moveTo(id: number, port: number): void {
    for (const link of this.#to(id)) link.moveTo(port);
  }

  /** Sets the state of the links from node `id`, to it, or both. */
  set(id: number, way: 'from' | 'to' | 'both', state: PeerLinkMode, delayMs = 0): void {
    for (const [name, link] of this.#links) {
      const [from, to] = name.split('>').map(Number);
      if ((way !== 'to' && from === id) || (way !== 'from' && to === id)) link.set(state, delayMs);
    }
  }

  /**
   * Holds back the data that node `id` sends or receives, on all connections regardless of which node opened
   * them.
   */
  hold(id: number, bytes: 'sent' | 'received'): void {
    for (const [name, link] of this.#links) {
      const [from, to] = name.split('>').map(Number);
      if (from === id) link.set('open', 0, bytes === 'sent' ? 'there' : 'back');
      else if (to === id) link.set('open', 0, bytes === 'sent' ? 'back' : 'there');
    }
  }

  /** Refuses connections to node `id`, as if its process had exited. */
  async refuse(id: number): Promise<void> {
    await Promise.all(this.#to(id).map((link) => link.refuse()));
  }

  async accept(id: number): Promise<void> {
    await Promise.all(this.#to(id).map((link) => link.accept()));
  }

  heal(): void {
    for (const link of this.#links.values()) link.set('open');
  }

  async close(): Promise<void> {
    await Promise.all([...this.#links.values()].map((link) => link.close()));
  }

  #to(id: number): readonly PeerLink[] {
    return [...this.#links].filter(([name]) => name.endsWith(`>${id}`)).map(([, link]) => link);
  }
}
