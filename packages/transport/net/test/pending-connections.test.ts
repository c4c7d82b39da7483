import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import { afterPendingConnections, ConnectionAcceptor } from '@tidemark/net';

const COUNT = 50;
const LIMITS = { maxConnections: Infinity, maxConnectionsPerIp: Infinity, maxDescriptor: Infinity };

describe('connections that have arrived during a long turn', () => {
  let acceptor: ConnectionAcceptor;
  let acceptedCount: number;

  /** Returns how many connections are accepted before the next turn. */
  async function acceptedBeforeTurn(maxMs: number): Promise<number> {
    const port = await acceptor.listen('127.0.0.1', 0);
    const program = `for (let at = 0; at < ${COUNT}; at++) { const socket = net.connect(${port}, '127.0.0.1', () => socket.destroy()); }`;
    await new Promise((resolve) => setImmediate(resolve));
    // This process stands still while another one connects.
    execFileSync(process.execPath, ['-e', program]);
    return new Promise((resolve) => afterPendingConnections(() => resolve(acceptedCount), maxMs));
  }

  beforeEach(() => {
    acceptedCount = 0;
    acceptor = new ConnectionAcceptor({
      limits: LIMITS,
      tls: undefined,
      alpn: [],
      onNotAccepted: () => undefined,
    });
    acceptor.serve(() => (acceptedCount += 1));
  });
  afterEach(() => {
    acceptor.destroyConnections();
    return acceptor.close();
  });

  it('are all accepted before the next turn', async () => {
    expect(await acceptedBeforeTurn(Infinity)).to.equal(COUNT);
  });

  it('delay the next turn only for a limited time', async () => {
    expect(await acceptedBeforeTurn(0)).to.be.below(COUNT);
  });
});
