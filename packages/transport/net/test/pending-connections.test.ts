import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import { afterPendingConnections, ConnectionAcceptor } from '@tidemark/net';

const COUNT = 50;
const LIMITS = { maxConnections: Infinity, maxConnectionsPerIp: Infinity, maxDescriptor: Infinity };

describe('connections that have arrived during a long turn', () => {
  let acceptor: ConnectionAcceptor;
  let acceptedCount: number;
  let skippedCount: number;
  let waitsMs: (number | undefined)[];

  /** Returns how many connections are accepted before the next turn. */
  async function acceptedBeforeTurn(maxDelayMs: number, burstCount: number): Promise<number> {
    const port = await acceptor.listen('127.0.0.1', 0);
    const program = `for (let at = 0; at < ${COUNT}; at++) { const socket = net.connect(${port}, '127.0.0.1', () => socket.destroy()); }`;
    await new Promise((resolve) => setImmediate(resolve));
    // This process stands still while another one connects.
    execFileSync(process.execPath, ['-e', program]);
    const nextTurn = afterPendingConnections({ maxDelayMs, burstCount, perSecond: 0.001 });
    return new Promise((resolve) =>
      nextTurn((count) => {
        skippedCount = count;
        resolve(acceptedCount);
      }),
    );
  }

  beforeEach(() => {
    [acceptedCount, waitsMs] = [0, []];
    acceptor = new ConnectionAcceptor({
      limits: LIMITS,
      tls: undefined,
      alpn: [],
      onNotAccepted: () => undefined,
    });
    acceptor.serve((_, { acceptWaitMs }) => (acceptedCount = waitsMs.push(acceptWaitMs)));
  });
  afterEach(() => {
    acceptor.destroyConnections();
    return acceptor.close();
  });

  it('are all accepted before the next turn', async () => {
    expect(await acceptedBeforeTurn(Infinity, COUNT)).to.equal(COUNT);
    expect(skippedCount).to.equal(COUNT);
  });

  it('have waited for those ahead of them', async () => {
    await acceptedBeforeTurn(Infinity, COUNT);
    expect(waitsMs[0]).to.equal(0);
    expect(waitsMs.at(-1)).to.be.above(waitsMs[1]!);
  });

  it('delay the next turn only for a limited time', async () => {
    expect(await acceptedBeforeTurn(0, COUNT)).to.be.below(COUNT);
  });

  it('do not delay it beyond a burst', async () => {
    expect(await acceptedBeforeTurn(Infinity, 10)).to.be.within(10, COUNT - 1);
  });
});
