// A TCP proxy in front of a broker's PEER listener, which can drop the data of chosen senders without special
// privileges. Freezing a follower would not do: its kernel would still receive the leader's records, and the
// follower would store them later.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/**
 * A connection between nodes begins with a handshake that has the sender's ID at this position. See the
 * README of `net`.
 */
const SENDER_AT = 12;

export class BrokerProxy {
  /** IDs of the nodes whose data is dropped. */
  dropped = new Set();
  #port;
  #sockets = new Set();
  #server;

  /** Accepts connections on `port`, and forwards them to `targetPort`. */
  constructor(port, targetPort) {
    this.#port = port;
    this.#server = createServer({ noDelay: true }, (from) => {
      this.#carry(from, connect({ port: targetPort, host: '127.0.0.1', noDelay: true }));
    });
  }

  async open() {
    this.dropped.clear();
    if (!this.#server.listening) await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening');
  }

  /** Ends all connections and refuses new ones, as the host of a dead process does. */
  close() {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #carry(from, to) {
    for (const [socket, other] of [
      [from, to],
      [to, from],
    ]) {
      this.#sockets.add(socket);
      socket.on('error', () => socket.destroy());
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
    }
    let sender;
    // A connection that has lost data must not continue.
    let isDropped = false;
    from.on('data', (bytes) => {
      // The handshake is a single small write, so it arrives in one piece.
      sender ??= bytes.length < SENDER_AT + 4 ? -1 : bytes.readInt32BE(SENDER_AT);
      isDropped ||= this.dropped.has(sender);
      if (!isDropped && !to.write(bytes)) from.pause();
    });
    to.on('drain', () => from.resume());
    to.pipe(from);
  }
}
