// TLS between nodes, without running brokers: both sides check that the other one is a node.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { WorkScheduler } from '@tidemark/async';
import { MetadataImage } from '@tidemark/controller';
import { pino } from 'pino';
import type { NodeId, PeerEndpoint } from '@tidemark/core';
import { errorFromStatus, healthHandlers, HealthRegistry, healthService } from '@tidemark/grpc';
import { PeerDirectory } from '@tidemark/quorum';
import { Listeners } from '../../../packages/server/broker/src/listeners/listeners.ts';
import { Readiness } from '../../../packages/server/broker/src/listeners/readiness.ts';
import { SecurityMetrics } from '../../../packages/server/broker/src/metrics/security-metrics.ts';
import { PeerCalls } from '../../../packages/server/broker/src/network/peer-calls.ts';
import { openPeerNetwork } from '../../../packages/server/broker/src/network/peer-network.ts';
import { NodeClock } from '../../../packages/server/broker/src/process/node-clock.ts';
import { testConfig } from '../../../packages/server/broker/test/harness.ts';
import type { TcpNetwork } from '../../../packages/transport/net/src/peer/tcp-network.ts';
import { sendUntilHeard, until } from '../../../packages/transport/net/test/peer-scenario.ts';
import { TestMemory } from '../../../packages/transport/grpc/test/test-memory.ts';
import { Authority, type Identity } from '../certificates.ts';

interface Node {
  readonly network: TcpNetwork;
  readonly listeners: Listeners;
  readonly calls: PeerCalls;
  readonly log: string[];
}

describe('the network between nodes with TLS', () => {
  const endpoints = new Map<NodeId, PeerEndpoint>();
  const nodes: Node[] = [];
  let folder: string;
  let authority: Authority;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-peer-tls-'));
    authority = new Authority(folder, 'authority');
  });

  afterEach(async () => {
    for (const { network, listeners, calls } of nodes.splice(0)) {
      calls.close();
      await network.close();
      await listeners.close(0);
    }
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  async function start(id: number, { certificate, key }: Identity): Promise<Node> {
    const config = testConfig('/nowhere', {
      'node.id': String(id),
      listeners: 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0',
      'listener.security.protocol.map': 'PEER:SSL',
      'ssl.client.auth': 'required',
      'node.principals': 'User:CN=node-*',
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
      'ssl.truststore.location': authority.file,
    });
    const log: string[] = [];
    const shared = {
      config,
      clock: new NodeClock(),
      scheduler: new WorkScheduler(new NodeClock()),
      log: pino({ level: 'warn' }, { write: (line: string) => void log.push(line) }),
      metrics: new SecurityMetrics(),
    };
    const readiness = new Readiness(new HealthRegistry());
    const http = { readiness, metrics: () => Promise.reject(new Error('unused')), onError: () => undefined };
    const listeners = await Listeners.bind({
      memory: new TestMemory(1_000_000).node,
      ...shared,
      http,
    });
    const peers = new PeerDirectory([]);
    peers.addressOf = (node) => endpoints.get(node);
    const metadata = () => ({ image: MetadataImage.empty(), addressOf: () => undefined });
    const calls = new PeerCalls({ ...shared, listeners, metadata });
    const health = new HealthRegistry();
    health.set('', 'SERVING');
    calls.serve([healthHandlers(health)]);
    const network = openPeerNetwork({ ...shared, listeners, calls }, peers);
    endpoints.set(id as NodeId, { host: '127.0.0.1', port: listeners.ports.get('PEER')! });
    nodes.push({ network, listeners, calls, log });
    return nodes.at(-1)!;
  }

  const nodeCertificate = (id: number): Identity =>
    authority.issue({ commonName: `node-${id}`, names: ['127.0.0.1'] });

  it('delivers messages in both directions', async () => {
    const a = await start(1, nodeCertificate(1));
    const b = await start(2, nodeCertificate(2));
    await sendUntilHeard(a.network, b.network, 1);
    const large = new Promise<number>((resolve) => {
      a.network.onMessage(({ payload }) => resolve(payload.length));
    });
    b.network.sendBulk(a.network.self, [new Uint8Array(1_000_000)]);
    expect(await large).to.equal(1_000_000);
    // Other tests run at the same time. Their nodes may look for a stopped node at a port that was given to
    // this one.
    const log = [...a.log, ...b.log].filter((line) => !line.includes('wrong version number'));
    expect(log).to.deep.equal([]);
  });

  it('carries calls on behalf of clients, but not those of clients', async () => {
    const serving = await start(1, nodeCertificate(1));
    const caller = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };
    const sendRequest = async ({ calls }: Node): Promise<unknown> => {
      const connection = calls.access(caller).transport(serving.calls.access(caller).brokers[0]!);
      const stream = connection.stream(healthService.Watch);
      stream.write({});
      stream.end();
      return new Promise((resolve, reject) => {
        stream.on('data', resolve);
        stream.on('error', (cause) => reject(errorFromStatus(cause, 'the node')));
      }).finally(() => stream.cancel());
    };
    expect(await sendRequest(await start(2, nodeCertificate(2)))).to.deep.equal({ status: 'SERVING' });
    const alice = await start(3, authority.issue({ commonName: 'alice', names: ['127.0.0.1'] }));
    const rejected = await sendRequest(alice).catch(String);
    expect(rejected).to.contain('NETWORK_EXCEPTION');
    expect(serving.log[0]).to.contain('a connection to PEER was rejected').and.contain('CN=alice');
  });

  for (const [what, spec, cause] of [
    [
      'a client certificate',
      { commonName: 'alice', names: ['127.0.0.1'] },
      /CN=alice,O=Test does not belong/,
    ],
    ['another host name', { commonName: 'node-2', names: ['elsewhere.example'] }, /altnames/],
  ] as const) {
    it(`sends nothing to a server with ${what}`, async () => {
      const a = await start(1, nodeCertificate(1));
      const b = await start(2, authority.issue(spec));
      b.network.onMessage(() => expect.fail('a message was received'));
      a.network.send(b.network.self, new Uint8Array(1));
      await until(() => a.log.length > 0);
      expect(a.log[0]).to.contain('a connection to another node failed').and.match(cause);
    });
  }

  it('receives nothing from a client certificate', async () => {
    const a = await start(1, authority.issue({ commonName: 'alice', names: ['127.0.0.1'] }));
    const b = await start(2, nodeCertificate(2));
    b.network.onMessage(() => expect.fail('a message was received'));
    a.network.send(b.network.self, new Uint8Array(1));
    await until(() => b.log.length > 0);
    expect(b.log[0]).to.contain('a connection to PEER was rejected').and.contain('CN=alice');
  });
});
