// What the examples must do in each language, with TLS and a password, behind a proxy that fails.
import { freePorts } from '@tidemark/launcher';
import { expect } from 'chai';
import { Authority } from '../integration/certificates.ts';
import { startServer } from '../integration/start-server.ts';
import type { Language, StartProgram } from './examples.ts';
import { FaultyProxy } from './faulty-proxy.ts';
import type { Program } from './program.ts';

const PASSWORD = 'a:password with ü';

/** Starts a broker and a proxy for the programs of one language. */
export async function startFixture(folder: string, startProgram: StartProgram) {
  const authority = new Authority(folder, 'ca');
  const identity = authority.issue({ commonName: 'broker', names: ['localhost'] });
  const [port] = await freePorts(1);
  const server = await startServer({
    settings: {
      listeners: `CLIENT://127.0.0.1:0,CLIENT_SECURE://127.0.0.1:${port}`,
      'listener.security.protocol.map': 'CLIENT_SECURE:SASL_SSL',
      'ssl.keystore.location': identity.certificate,
      'ssl.keystore.key.location': identity.key,
    },
  });
  async function cli(command: string, input: readonly string[] = []): Promise<string[]> {
    const { code, stdout, stderr } = await server.cli(command.split(' '), input.join('\n'));
    expect(code, stderr).to.equal(0);
    return stdout.split('\n').slice(0, -1);
  }
  await cli('user create ann', [PASSWORD]);
  const proxy = new FaultyProxy(`localhost:${port}`, identity, authority.file);
  const variables = {
    BROKER_ADDRESS: await proxy.listen(),
    BROKER_CA_FILE: authority.file,
    BROKER_USER: 'ann',
  };
  const programs: Program[] = [];
  return {
    proxy,
    cli,
    values: (topic: string) =>
      cli(`consume ${topic} --from start -e -f %v\\n -X isolation.level=read_committed`),
    start: (command: string, password = PASSWORD): Program => {
      programs.push(startProgram(command.split(' '), { ...variables, BROKER_PASSWORD: password }));
      return programs.at(-1)!;
    },
    async stop(): Promise<void> {
      await Promise.all(programs.map((program) => program.end('SIGKILL')));
      proxy.close();
      await server.dispose();
    },
  };
}

export type Fixture = Awaited<ReturnType<typeof startFixture>>;
type Checks = Readonly<Record<string, (fixture: Fixture) => Promise<void>>>;

const orders = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => `order-${from + at}`);
const withKey = (values: readonly string[]): string[] => values.map((value) => `ann ${value}`);
const printed = ({ lines }: Program): string[] => lines.map((line) => line.trim());

const everywhere: Checks = {
  async 'sends a record once although the response is lost'({ cli, proxy, start, values }) {
    await cli('topic create sent -p 1');
    proxy.cutsAtResponse = 'ProduceRecords';
    const sender = start('send sent ann order');
    expect(await sender.end(), sender.stderr).to.equal(0);
    expect(proxy.cutsAtResponse).to.equal(undefined);
    expect(await values('sent')).to.deep.equal(['order']);
  },

  async 'produces once and in order through a cut, statuses of a proxy, and silence'({
    cli,
    proxy,
    start,
    values,
  }) {
    await cli('topic create produced -p 1');
    const producer = start('produce produced');
    const stored = (count: number) => producer.until(async () => (await values('produced')).length >= count);
    producer.write(withKey(orders(0, 1)));
    await stored(1);
    proxy.lose('responses');
    producer.write(withKey(orders(1, 2000)));
    await stored(2);
    proxy.errorStatuses.push(404, 500, 400);
    proxy.cut();
    producer.write(withKey(orders(2000, 3000)));
    await stored(3000);
    proxy.lose('responses');
    producer.write(withKey(orders(3000, 3010)));
    expect(await producer.end(), producer.stderr).to.equal(0);
    expect(await values('produced')).to.deep.equal(orders(0, 3010));
  },

  async 'fails if a record or the password is refused'({ cli, start }) {
    await cli('topic create small -p 1 --set max.message.bytes=1000');
    const producer = start('produce small');
    producer.write(withKey(['x'.repeat(2000)]));
    expect(await producer.end()).to.equal(1);
    expect(producer.stderr).to.contain('MESSAGE_TOO_LARGE');
    const stranger = start('consume billing small', 'wrong');
    expect(await stranger.end()).to.equal(1);
    expect(stranger.stderr).to.match(/unauthenticated/i);
  },

  async 'consumes each record once although acknowledgements are lost'({ cli, proxy, start }) {
    await cli('topic create consumed -p 1');
    await cli('produce consumed', orders(0, 1));
    const consumer = start('consume billing consumed');
    await consumer.until(() => consumer.lines.length >= 1);
    proxy.lose('requests');
    await cli('produce consumed', orders(1, 2000));
    await consumer.until(() => consumer.lines.length >= 2);
    proxy.errorStatuses.push(404);
    proxy.cut();
    await consumer.until(() => consumer.lines.length >= 2000);
    // The JVM reports the signal even after a clean end.
    expect(await consumer.end('SIGTERM'), consumer.stderr).to.be.oneOf([0, 143]);
    expect(printed(consumer)).to.deep.equal(orders(0, 2000));

    await cli('produce consumed', ['last']);
    const successor = start('consume billing consumed');
    await successor.until(() => successor.lines.length >= 1);
    expect(printed(successor)).to.deep.equal(['last']);
    await successor.end('SIGKILL');
  },
};

export const checks: Readonly<Record<Language, Checks>> = {
  node: everywhere,
  java: everywhere,
  go: {
    ...everywhere,
    async 'reads each record once through a cut'({ cli, proxy, start }) {
      await cli('topic create read -p 1');
      await cli('produce read', orders(0, 10));
      const reader = start('read read');
      await reader.until(() => reader.lines.length >= 10);
      proxy.lose('responses');
      await cli('produce read', orders(10, 20));
      proxy.cut();
      await reader.until(() => reader.lines.length >= 20);
      expect(await reader.end('SIGTERM'), reader.stderr).to.equal(0);
      expect(printed(reader)).to.deep.equal(orders(0, 20));
    },
  },
  python: {
    ...everywhere,
    async 'transforms each record once although the outcome of a commit is lost'({
      cli,
      proxy,
      start,
      values,
    }) {
      for (const topic of ['source', 'target']) await cli(`topic create ${topic} -p 1`);
      await cli('produce source', orders(0, 500));
      proxy.cutsAtResponse = 'CommitTransaction';
      const step = start('transform capitals source target');
      await step.until(async () => (await values('target')).length >= 500);
      expect(await step.end('SIGTERM'), step.stderr).to.equal(0);
      expect(await values('target')).to.deep.equal(orders(0, 500).map((value) => value.toUpperCase()));
    },
  },
};
