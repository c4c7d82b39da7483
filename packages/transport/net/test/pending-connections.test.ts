import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import { ConnectionAcceptor, immediateWithConnections } from '@tidemark/net';

const COUNT = 50;
const LIMITS = { maxConnections: Infinity, maxConnectionsPerIp: Infinity, maxDescriptor: Infinity };

describe('connections that have arrived during a long turn', () => {
  let acceptor: ConnectionAcceptor;
  let waitsMs: (number | undefined)[];

  /** Returns how many turns in a row are told that connections are being accepted. */
  async function turnsThatGiveWay(burstCount: number): Promise<number> {
    const port = await acceptor.listen('127.0.0.1', 0);
    const program = `for (let at = 0; at < ${COUNT}; at++) { const socket = net.connect(${port}, '127.0.0.1', () => socket.destroy()); }`;
    await new Promise((resolve) => setImmediate(resolve));
    // This process stands still while another one connects.
    execFileSync(process.execPath, ['-e', program]);
    const nextTurn = immediateWithConnections({ burstCount, perSecond: 0.001 });
    let count = 0;
    while (await new Promise(nextTurn)) count += 1;
    return count;
  }

  beforeEach(() => {
    waitsMs = [];
    acceptor = new ConnectionAcceptor({
      limits: LIMITS,
      tls: undefined,
      alpn: [],
      onNotAccepted: () => undefined,
    });
    acceptor.serve((_, { acceptWaitMs }) => waitsMs.push(acceptWaitMs));
  });
  afterEach(() => {
    acceptor.destroyConnections();
    return acceptor.close();
  });

  it('make the turns give way until all are accepted', async () => {
    expect(await turnsThatGiveWay(2 * COUNT)).to.equal(COUNT);
    expect(waitsMs).to.have.length(COUNT);
  });

  it('have waited for those ahead of them', async () => {
    await turnsThatGiveWay(2 * COUNT);
    expect(waitsMs[0]).to.equal(0);
    expect(waitsMs.at(-1)).to.be.above(waitsMs[1]!);
  });

  it('do not make them give way beyond a burst', async () => {
    expect(await turnsThatGiveWay(10)).to.be.within(10, 11);
  });
});
