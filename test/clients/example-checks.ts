// What the examples must do in each language, with TLS and a password, behind a proxy that fails.
import { expect } from 'chai';
import type { StartProgram } from './examples.ts';
import type { Program } from './program.ts';
import { PASSWORD, startProxiedBroker } from './proxied-broker.ts';

/** Starts a broker and a proxy for the programs of one language. */
export async function startFixture(folder: string, startProgram: StartProgram) {
  const broker = await startProxiedBroker(folder);
  const { proxy, address } = await broker.openProxy();
  const variables = {
    BROKER_ADDRESS: address,
    BROKER_CA_FILE: broker.caFile,
    BROKER_USER: 'ann',
    BROKER_PASSWORD: PASSWORD,
  };
  const programs: Program[] = [];
  return {
    ...broker,
    proxy,
    address,
    start: (command: string, changes: Partial<typeof variables> = {}): Program => {
      programs.push(startProgram(command.split(' '), { ...variables, ...changes }));
      return programs.at(-1)!;
    },
    async stop(): Promise<void> {
      await Promise.all(programs.map((program) => program.end('SIGKILL')));
      await broker.stop();
    },
  };
}

export type Fixture = Awaited<ReturnType<typeof startFixture>>;
type Checks = Readonly<Record<string, (fixture: Fixture) => Promise<void>>>;

const orders = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => `order-${from + at}`);
const withKey = (values: readonly string[]): string[] => values.map((value) => `ann ${value}`);
const printed = ({ lines }: Program): string[] => lines.map((line) => line.trim());

export const checks: Checks = {
  async 'sends a record once although the response is lost'({ cli, proxy, start, values }) {
    await cli('topic create sent -p 1');
    let cuts = 0;
    proxy.cutAtResponse(/^ProduceRecords$/, () => cuts++);
    const sender = start('send sent ann order');
    expect(await sender.end(), sender.stderr).to.equal(0);
    expect(cuts).to.equal(1);
    expect(await values('sent')).to.deep.equal(['order']);
  },

  async 'leaves a connection that does not answer'({ cli, proxy, start, values }) {
    await cli('topic create rerouted -p 1');
    proxy.hangsAtCall = /^ProduceRecords$/;
    const sender = start('send rerouted ann order');
    expect(await sender.end(), sender.stderr).to.equal(0);
    expect(proxy.hangsAtCall).to.equal(undefined);
    expect(await values('rerouted')).to.deep.equal(['order']);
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
    const stranger = start('consume billing small', { BROKER_PASSWORD: 'wrong' });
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
