// The figures of the topic list: what they cost, and which permissions they need.
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { summarizeTopics } from '@tidemark/operations';
import { expect } from 'chai';
import { startServer, type ServerProcess } from '../start-server.ts';

describe('the topic list, for a user who may only describe @extended', () => {
  const names = Array.from({ length: 10 }, (_, at) => `orders-${at}`);
  let server: ServerProcess;
  let admin: Admin;
  const get = async (path: string): Promise<unknown> =>
    (await fetch(`http://${server.listeners.CONSOLE!}/api/${path}`)).json();
  const run = async (line: string): Promise<void> => {
    const { code, stderr } = await server.cli(line.split(' '));
    expect(code, stderr).to.equal(0);
  };
  before(async () => {
    server = await startServer({
      settings: {
        listeners: 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,CONSOLE://127.0.0.1:0',
        'authorizer.class.name': 'StandardAuthorizer',
        'allow.everyone.if.no.acl.found': 'true',
        'auto.create.topics.enable': 'true',
        'offsets.topic.num.partitions': '1',
        'transaction.state.log.num.partitions': '1',
      },
    });
    admin = new Admin({ brokers: [server.address] });
    await run(`topic create salaries ${names.join(' ')}`);
    const producer = new Producer({ brokers: [server.address], config: { 'transactional.id': 'shop' } });
    const sendTwice = () =>
      Promise.all([...names, ...names].map((topic) => producer.send({ topic, value: 'paid' })));
    await producer.transaction(sendTwice, { waitUntilVisible: true }).finally(() => producer.close());
    for (const topic of names) {
      await admin.groups.alterOffsets(`billing-${topic}`, [{ topic, partition: 0, offset: 1 }]);
    }
    await admin.groups.alterOffsets('audit', [{ topic: 'orders-0', partition: 0, offset: 0 }]);
    await run('acl add --allow User:ANONYMOUS --operation describe --topic orders-0');
    await run('acl add --allow User:ANONYMOUS --operation describe --group billing-orders-0');
    await run('acl add --allow User:admin --operation all --topic salaries');
    await run('acl add --allow User:admin --operation all --group audit');
    await run('acl add --allow User:admin --operation all --cluster');
  });
  after(() => Promise.all([admin.close(), server.dispose()]));

  it('has the lag without transaction markers, and hides other topics and groups', async () => {
    expect(await get('topics')).to.deep.nested.include({
      total: 10,
      unreachable: [],
      'rows[0].offsets': 3,
      'rows[0].groupCount': 1,
      'rows[0].slowest.lag': 1,
      'rows[0].slowest.isUpperBound': false,
    });
    expect(await get('topics?internal=true&filter=__consumer')).to.include({ total: 1 });
    expect(await get('topic?name=salaries')).to.nested.include({
      'error.code': 'TOPIC_AUTHORIZATION_FAILED',
    });
  });

  it('needs no more calls for ten topics and groups than for one', async () => {
    const callsFor = async (topics: readonly string[]): Promise<number> => {
      let calls = 0;
      const countCalls = (part: object): object =>
        new Proxy(part, {
          get:
            (_, method) =>
            (...args: unknown[]): unknown => {
              calls += 1;
              return Reflect.apply(Reflect.get(part, method) as () => unknown, part, args);
            },
        });
      const counting = new Proxy(admin, { get: (_, part) => countCalls(Reflect.get(admin, part) as object) });
      await summarizeTopics({ admin: counting, brokerTimeoutMs: 60_000 }, topics);
      return calls;
    };
    expect(await callsFor(names)).to.equal(await callsFor(names.slice(0, 1)));
  });

  it('does not create a topic by looking at it', async () => {
    for (const path of ['topic', 'topic/empty/preview'])
      expect(await get(`${path}?name=ordres`)).to.nested.include({
        'error.code': 'UNKNOWN_TOPIC_OR_PARTITION',
      });
  });
});
