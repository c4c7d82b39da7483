// One broker with TLS, passwords, tokens and ACLs, behind proxies that fail on request. The user `ann` may do
// everything, and so may the test itself, which uses a listener without security.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePorts } from '@tidemark/launcher';
import { expect } from 'chai';
import { Issuer } from '../../packages/server/broker/test/issuer.ts';
import { Authority } from '../integration/certificates.ts';
import { startServer, type ServerOptions } from '../integration/start-server.ts';
import { FaultyProxy } from './faulty-proxy.ts';

export const PASSWORD = 'a:password with ü';
const CLAIMS = { iss: 'issuer', aud: 'tidemark' };

/** With these settings, the first group, transaction and queue are ready sooner. */
export const QUICK_COORDINATORS = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};

export async function startProxiedBroker(folder: string, { settings, ...options }: ServerOptions = {}) {
  const authority = new Authority(folder, 'ca');
  const identity = authority.issue({ commonName: 'broker', names: ['localhost', '127.0.0.1'] });
  const issuer = await Issuer.create();
  writeFileSync(join(folder, 'keys.json'), issuer.keySet);
  const [openPort, port] = (await freePorts(2)) as [number, number];
  const server = await startServer({
    ...options,
    settings: {
      ...QUICK_COORDINATORS,
      listeners: `CLIENT://127.0.0.1:${openPort},CLIENT_SECURE://127.0.0.1:${port}`,
      'listener.security.protocol.map': 'CLIENT_SECURE:SASL_SSL',
      'ssl.keystore.location': identity.certificate,
      'ssl.keystore.key.location': identity.key,
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(join(folder, 'keys.json')).href,
      'sasl.oauthbearer.expected.issuer': CLAIMS.iss,
      'sasl.oauthbearer.expected.audience': CLAIMS.aud,
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:ann',
      ...settings,
    },
  });
  async function cli(command: string, input: readonly string[] = []): Promise<string[]> {
    const { code, stdout, stderr } = await server.cli(command.split(' '), input.join('\n'));
    expect(code, stderr).to.equal(0);
    return stdout.split('\n').slice(0, -1);
  }
  await cli('user create ann', [PASSWORD]);
  const proxies: FaultyProxy[] = [];
  return {
    async openProxy() {
      const proxy = new FaultyProxy(`localhost:${port}`, identity, authority.file);
      proxies.push(proxy);
      return { proxy, address: await proxy.listen() };
    },
    /** The address of the listener without security. */
    openAddress: server.address,
    /** The port that the secured listener has and advertises. */
    port,
    caFile: authority.file,
    cli,
    values: (topic: string) =>
      cli(`consume ${topic} --from start -e -f %v\\n -X isolation.level=read_committed`),
    tokenOf: (user: string) =>
      issuer.sign({ ...CLAIMS, sub: user, exp: Math.floor(Date.now() / 1000) + 3600 }),
    async crashAndRestart(): Promise<void> {
      await server.kill();
      await server.start();
    },
    async stop(): Promise<void> {
      for (const proxy of proxies) proxy.close();
      await server.dispose();
    },
  };
}

export type ProxiedBroker = Awaited<ReturnType<typeof startProxiedBroker>>;
