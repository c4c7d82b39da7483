// TLS for clients and nodes, with running brokers and test certificates: accepted and rejected connections,
// error messages, and replaced certificates.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type PeerCertificate } from 'node:tls';
import type { ChannelCredentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Consumer, Producer } from '@tidemark/client';
import type { NodeId } from '@tidemark/core';
import { Channel, clusterService, tlsCredentials } from '@tidemark/grpc';
import { readTlsMaterial, type TlsFiles } from '@tidemark/net';
import { eventually } from '../../eventually.ts';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { encodeHandshake, PROTOCOL_VERSION } from '../../../packages/transport/net/src/peer/handshake.ts';
import { Authority, type Identity } from '../certificates.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { runCommand } from '../start-server.ts';

const LOCAL = ['127.0.0.1', 'localhost'];

const REJECTED = 'a connection to PEER was rejected';

/** The files of a client with `identity` that trusts `authority`. */
const filesOf = (authority: Authority, identity?: Identity): TlsFiles => ({
  keystore: identity?.certificate ?? '',
  key: identity?.key ?? '',
  keyPassword: '',
  truststore: authority.file,
  versions: ['TLSv1.2', 'TLSv1.3'],
});

function credentialsOf(authority: Authority, identity?: Identity, verifyHostname = true): ChannelCredentials {
  const material = readTlsMaterial(filesOf(authority, identity));
  return tlsCredentials({ material: () => material, verifyHostname });
}

/** Why a call to the address fails. Undefined if it succeeds. */
async function failureOf(address: string, credentials?: ChannelCredentials): Promise<string | undefined> {
  const channel = new Channel(address, credentials === undefined ? {} : { credentials });
  try {
    await channel.unary(clusterService.DescribeCluster, { allowStale: true }, { timeoutMs: 60_000 });
    return undefined;
  } catch (error) {
    return String(error);
  } finally {
    channel.close();
  }
}

/**
 * Connects like a node, and begins the handshake of nodes as node 1. Returns the first bytes of the response.
 */
function poseAsNode(address: string, to: number, files?: TlsFiles): Promise<string> {
  const [host, port] = address.split(':') as [string, string];
  return new Promise((resolve) => {
    const pem = files && readTlsMaterial(files).pem;
    const socket =
      pem === undefined
        ? connectTcp({ host, port: Number(port) })
        : connect({ host, port: Number(port), ca: pem.ca!, cert: pem.cert, key: pem.key });
    socket.write(encodeHandshake({ version: PROTOCOL_VERSION, from: 1 as NodeId, to: to as NodeId }));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => resolve('closed'));
    socket.on('data', (chunk: Buffer) => {
      resolve(chunk.toString('latin1', 0, 8));
      socket.destroy();
    });
  });
}

/** The certificate that a listener presents. */
function shownBy(address: string, identity: Identity, authority: Authority): Promise<PeerCertificate> {
  const { pem } = readTlsMaterial(filesOf(authority, identity));
  const [host, port] = address.split(':') as [string, string];
  return new Promise((resolve, reject) => {
    const socket = connect(
      { host, port: Number(port), ca: pem.ca!, cert: pem.cert!, key: pem.key!, ALPNProtocols: ['h2'] },
      () => {
        resolve(socket.getPeerCertificate());
        socket.destroy();
      },
    );
    socket.on('error', reject);
  });
}

describe('a cluster with TLS @extended', () => {
  let folder: string;
  let authority: Authority;
  let stranger: Authority;
  let client: Identity;
  let nodes: ReadonlyMap<number, Identity>;
  let cluster: Cluster;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-tls-'));
    authority = new Authority(folder, 'authority');
    stranger = new Authority(folder, 'stranger');
    client = authority.issue({ commonName: 'alice' });
    nodes = new Map(
      [1, 2, 3].map((id) => [
        id,
        authority.issue({ commonName: `node-${id}`, names: LOCAL, ownKey: id === 2 }),
      ]),
    );
    cluster = await Cluster.start({
      nodes: [...nodes].map(([id, { certificate, key }]) => ({
        id,
        settings: { 'ssl.keystore.location': certificate, 'ssl.keystore.key.location': key },
      })),
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'listener.security.protocol.map': 'CLIENT:SSL,PEER:SSL',
        'ssl.truststore.location': authority.file,
        'ssl.client.auth': 'required',
        'node.principals': 'User:CN=node-*',
      },
      credentials: credentialsOf(authority, client),
      hasHttp: true,
    });
  });

  after(async () => {
    await cluster.dispose();
    rmSync(folder, { recursive: true, force: true });
  });

  const clientConfig = () => ({
    'security.protocol': 'SSL' as const,
    'ssl.truststore.location': authority.file,
    'ssl.keystore.location': client.certificate,
    'ssl.keystore.key.location': client.key,
  });

  it('replicates, produces and consumes', async () => {
    await cluster.admin().topics.createMany([{ name: 'letters', partitions: 1, replicationFactor: 3 }]);
    const brokers = cluster.addresses();
    const producer = new Producer({ brokers, config: clientConfig() });
    const receipt = await producer.send({ topic: 'letters', value: 'sealed' });
    expect(receipt.inSyncReplicas).to.have.length(3);
    await producer.close();
    const consumer = new Consumer({
      brokers,
      config: { ...clientConfig(), 'auto.offset.reset': 'earliest' },
    });
    consumer.assign([{ topic: 'letters', partition: 0 }]);
    const records = await eventually('the record', async () => {
      const polled = await consumer.poll({ timeoutMs: 500 });
      return polled.length > 0 ? polled : undefined;
    });
    expect(Buffer.from(records[0]!.value!).toString()).to.equal('sealed');
    await consumer.close();
  });

  it('supports the command line', async () => {
    const { address } = cluster.node(1);
    const files = ['--tls-ca', authority.file, '--tls-cert', client.certificate, '--tls-key', client.key];
    const listed = await runCommand(['cluster', 'info', '--brokers', address, ...files]);
    expect(listed.stderr).to.equal('');
    expect(listed.code).to.equal(0);
  });

  it('rejects clients without a certificate, with an untrusted one or with an expired one', async () => {
    const { address } = cluster.node(1);
    const foreign = stranger.issue({ commonName: 'alice' });
    const ended = authority.issue({ commonName: 'ended', validFromDays: -20, validToDays: -1 });
    const early = authority.issue({ commonName: 'early', validFromDays: 1, validToDays: 2 });
    expect(await failureOf(address, credentialsOf(authority, client))).to.equal(undefined);
    for (const [who, credentials] of [
      ['plaintext', undefined],
      ['no certificate', credentialsOf(authority)],
      ['another authority', credentialsOf(authority, foreign)],
      ['ended', credentialsOf(authority, ended)],
      ['not yet valid', credentialsOf(authority, early)],
    ] as const) {
      expect(await failureOf(address, credentials), who).to.contain('NETWORK_EXCEPTION');
    }
    expect(cluster.node(1).logged('a TLS connection was rejected')).to.not.be.empty;
  });

  it('is rejected by clients with another truststore or another host name', async () => {
    const { address } = cluster.node(1);
    expect(await failureOf(address, credentialsOf(stranger, client))).to.match(
      /self-signed certificate|unable to verify|unable to get/,
    );
    const misnamed = authority.issue({ commonName: 'node-9', names: ['elsewhere.example'] });
    const other = await TestBroker.start({
      'ssl.keystore.location': misnamed.certificate,
      'ssl.keystore.key.location': misnamed.key,
      'listener.security.protocol.map': 'CLIENT:SSL',
    });
    try {
      const wrong = `127.0.0.1:${other.port}`;
      expect(await failureOf(wrong, credentialsOf(authority))).to.match(/altnames|does not match/i);
      expect(await failureOf(wrong, credentialsOf(authority, undefined, false))).to.equal(undefined);
    } finally {
      await other.stop();
    }
  });

  it('does not accept client certificates for nodes', async () => {
    const { address, peerAddress } = cluster.node(2);
    // With a client certificate the TLS handshake succeeds, but the connection is closed because the caller
    // is not a node.
    expect(await poseAsNode(peerAddress, 2, filesOf(authority, client))).to.equal('closed');
    // The name resembles that of a node.
    const nearly = authority.issue({ commonName: 'alice', organization: 'CN=node-1' });
    expect(await poseAsNode(peerAddress, 2, filesOf(authority, nearly))).to.equal('closed');
    expect(await poseAsNode(peerAddress, 2, filesOf(authority))).to.equal('closed');
    expect(await poseAsNode(peerAddress, 2)).to.not.equal('tidemark');
    // The listener for clients does not support node messages, whatever the certificate.
    expect(await poseAsNode(address, 2, filesOf(authority, client))).to.not.equal('tidemark');
    expect(await poseAsNode(address, 2, filesOf(authority, nodes.get(3)))).to.not.equal('tidemark');
    // A node certificate is accepted.
    expect(await poseAsNode(peerAddress, 2, filesOf(authority, nodes.get(1)))).to.equal('tidemark');
    expect(cluster.node(2).logged(REJECTED)).to.not.be.empty;
  });

  it('rejects a broker with a client certificate', async () => {
    const impostor = authority.issue({ commonName: 'mallory', names: LOCAL });
    const late = await Cluster.start({
      nodes: [
        {
          id: 4,
          roles: 'broker',
          joinsLater: true,
          settings: {
            'controller.quorum.voters': cluster.voters,
            'listener.security.protocol.map': 'CLIENT:SSL,PEER:SSL',
            'ssl.truststore.location': authority.file,
            'ssl.client.auth': 'required',
            'node.principals': 'User:CN=*',
            'ssl.keystore.location': impostor.certificate,
            'ssl.keystore.key.location': impostor.key,
          },
        },
      ],
    });
    try {
      const started = late.node(4).start();
      started.catch(() => undefined);
      const before = cluster.nodes.flatMap((node) => node.logged(REJECTED)).length;
      await eventually('the broker was rejected', () => {
        const lines = cluster.nodes.flatMap((node) => node.logged(REJECTED).map(({ subject }) => subject));
        const counted = lines.length > before || lines.some((subject) => String(subject).includes('mallory'));
        return counted ? true : undefined;
      });
      const { brokers } = await cluster.node(1).cluster();
      expect(brokers.map(({ id }) => id)).to.not.include(4);
    } finally {
      await late.dispose();
    }
  });

  it('uses a replaced certificate for new connections, and keeps existing ones', async () => {
    const node = cluster.node(1);
    const before = await shownBy(node.address, client, authority);
    // Existing connections must not break. These use the old certificate.
    const channel = new Channel(node.address, { credentials: credentialsOf(authority, client) });
    const send = () => channel.unary(clusterService.DescribeCluster, { allowStale: true });
    await send();
    const { leaderId, term } = await cluster.quorum();
    authority.issue({ commonName: 'node-1', names: LOCAL, validToDays: 20 });
    const after = await eventually('the new certificate', async () => {
      const shown = await shownBy(node.address, client, authority);
      return shown.serialNumber === before.serialNumber ? undefined : shown;
    });
    expect(after.subject.CN).to.equal('node-1');
    const metrics = await fetch(`http://${node.server.listeners.HTTP!}/metrics`);
    expect(await metrics.text()).to.include(
      `tidemark_certificate_expiry_timestamp_seconds{listener="CLIENT"} ${Date.parse(after.valid_to) / 1_000}\n`,
    );
    await send();
    channel.close();
    const now = await cluster.quorum();
    expect([now.leaderId, now.term]).to.deep.equal([leaderId, term]);
    // A restarted node connects with its new certificate.
    await node.server.stop();
    await node.start();
    await cluster.admin().topics.createMany([{ name: 'after', partitions: 3, replicationFactor: 3 }]);
  });

  it('keeps the old certificate if the new files do not match', async () => {
    const node = cluster.node(3);
    const before = await shownBy(node.address, client, authority);
    const { certificate } = nodes.get(3)!;
    const kept = readFileSync(certificate);
    writeFileSync(certificate, readFileSync(nodes.get(2)!.certificate));
    await eventually('the error in the log', () =>
      node.logged('the new certificates could not be loaded; the old ones stay in use').length > 0
        ? true
        : undefined,
    );
    expect((await shownBy(node.address, client, authority)).serialNumber).to.equal(before.serialNumber);
    writeFileSync(certificate, kept);
  });
});

describe('startup of a node with TLS @extended', () => {
  it('fails if the certificate cannot be read', async () => {
    const settings = { 'listener.security.protocol.map': 'CLIENT:SSL', 'ssl.keystore.location': '/no/file' };
    const failure = await TestBroker.start(settings).then(
      () => 'started',
      (error: unknown) => String(error),
    );
    expect(failure).to.contain('CLIENT has no usable TLS certificates').and.contain('ENOENT');
  });
});
