// What users with few permissions can see and do. Part of security.test.ts.
import { randomBytes } from 'node:crypto';
import { connect, Producer } from '@tidemark/client';
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import type { ServerProcess } from '../start-server.ts';
import { expectResponse, type ConsoleClient } from './console-client.ts';
import { SAMPLE_NAME, sampleRequests, type SampleRequest } from './sample-requests.ts';

/** Everything that must stay hidden begins with this word, as text or base64. */
const SECRET = new RegExp(`classified|${btoa('classifie')}`);

interface SecuredConsole {
  readonly server: () => ServerProcess;
  /** Runs as a super user, and returns the output. */
  readonly cli: (line: string, input?: string) => Promise<string>;
  /** `root` is a super user. */
  readonly newUser: (name: string) => Promise<ConsoleClient>;
}

const endpointOf = ({ path }: SampleRequest): string => path.split('?')[0]!;

export function testPermissions({ server, cli, newUser }: SecuredConsole): void {
  let producer: Producer;
  let root: ConsoleClient;
  let requests: readonly SampleRequest[];

  before(async () => {
    const tidemark = connect(server().address);
    for (const name of [SAMPLE_NAME, 'classified-jobs'])
      await tidemark.queue(name, { partitions: 1 }).add('salary', { key: 'classified' });
    await tidemark.close();
    await cli('topic create classified-events -p 1');
    await cli(`queue bind ${SAMPLE_NAME} classified-events --pattern classified`);
    await cli(`consume ${SAMPLE_NAME} -g classified-group --from start -n 1`);
    await cli(`produce ${SAMPLE_NAME} --delay 2h`, 'classified');
    await cli('namespace create classified --user classified-user --allow-anonymous');
    await cli('acl add --allow User:classified --topic classified-events --operation read');
    await cli('quota set --user classified --set producer_byte_rate=5MB');
    producer = new Producer({
      brokers: [server().address],
      config: { 'client.id': 'classified', 'transactional.id': 'classified' },
    });
    await producer.initTransactions();
    root = await newUser('root');
    requests = await sampleRequests(root);
  });
  after(() => producer.close());

  async function sendAll(client: ConsoleClient, all: readonly SampleRequest[]) {
    const responses = [];
    for (const request of all)
      responses.push({ ...request, ...(await client.send(request.method, request.path, request.body)) });
    return responses;
  }

  async function expectNoAccess(client: ConsoleClient): Promise<void> {
    const responses = await sendAll(client, requests);
    const wrong = responses.filter(
      ({ method, status, text }) =>
        status >= 500 || SECRET.test(text) || (method === 'POST' && status === 200),
    );
    const describe = ({ path, status, text }: (typeof responses)[number]): string =>
      `${path}: ${status} ${text.slice(0, 300)}`;
    expect(wrong.map(describe)).to.deep.equal([]);
    const reached = new Set(responses.filter(({ status }) => status !== 400).map(endpointOf));
    expect(
      responses.filter((each) => !reached.has(endpointOf(each))).map(describe),
      'invalid samples',
    ).to.deep.equal([]);
  }

  it('shows a super user what the other tests must not find', async () => {
    const responses = await sendAll(
      root,
      requests.filter(({ method }) => method === 'GET'),
    );
    expect(responses.filter(({ status }) => status === 500).map(({ path }) => path)).to.deep.equal([]);
    expect(responses.filter(({ text }) => SECRET.test(text)).map(endpointOf)).to.include.members([
      'clients',
      'records',
      'bindings',
      'topics',
      'groups',
      'queues',
    ]);
  });

  it('gives a user without ACLs no names, records or changes, and logs its attempts without secrets', async () => {
    await expectNoAccess(await newUser('stranger'));
    const lines = () => server().log.filter((line) => line['principal'] === 'User:stranger');
    const actions = requests.filter(({ method }) => method === 'POST');
    await until(() => actions.every(({ path }) => lines().some((line) => line['action'] === path)));
    expect(lines().filter((line) => SECRET.test(JSON.stringify(line)))).to.deep.equal([]);
  });

  it('confines the user of a namespace to it, whatever its ACLs allow', async () => {
    const client = await newUser('shop-api');
    await cli('acl add --allow User:shop-api --topic * --operation all');
    await cli('namespace create shop --user shop-api --allow-anonymous');
    await cli('topic create shop.orders -p 1');
    await expectResponse(client.get('session'), 200, '"namespace":"shop"');
    await expectResponse(
      client.post('records/send', { topic: 'shop.orders', key: null, value: '', headers: [] }),
      200,
    );
    await expectResponse(client.get('records?topic=shop.orders'), 200, '"offset":"0"');
    await expectNoAccess(client);
  });

  it('shows records with READ on the topic, but not with DESCRIBE', async () => {
    const client = await newUser('reader');
    const queries = requests.filter(({ method }) => method === 'GET');
    await cli(`acl add --allow User:reader --topic ${SAMPLE_NAME} --operation describe`);
    const wrong = (await sendAll(client, queries)).filter(
      ({ status, text }) => status >= 500 || SECRET.test(text),
    );
    expect(wrong.map(({ path, text }) => `${path}: ${text}`)).to.deep.equal([]);
    await cli(`acl add --allow User:reader --topic ${SAMPLE_NAME} --operation read`);
    for (const path of ['records?', 'record?partition=0&offset=0&', 'records/find?keyOrJobId=classified&'])
      await expectResponse(client.get(`${path}topic=${SAMPLE_NAME}`), 200, btoa('"salary"'));
    await expectResponse(client.get(`record/path?partition=0&offset=0&topic=${SAMPLE_NAME}`), 200);
  });

  it('changes and deletes a queue only with the permission for each', async () => {
    const client = await newUser('tuner');
    const name = 'labels';
    await cli(`queue create ${name} -p 1`);
    await cli(`acl add --allow User:tuner --topic ${name} --operation read`);
    const alter = () => client.post('queue/alter', { name, options: { attempts: '2' } });
    await expectResponse(alter(), 403);
    await cli(`acl add --allow User:tuner --group ${name} --operation alter-configs`);
    await expectResponse(alter(), 200);
    await expectResponse(client.get(`queue?name=${name}`), 200, '"attempts":"2"');
    await expectResponse(client.post('queue/delete', { name }), 403);
    await cli(`acl add --allow User:tuner --topic ${name} --operation delete`);
    await expectResponse(client.post('queue/delete', { name }), 200);
  });

  it('applies the quota of the user', async () => {
    const client = await newUser('limited');
    await cli('topic create uploads -p 1');
    await cli('acl add --allow User:limited --topic uploads --operation write');
    await cli('quota set --user limited --set producer_byte_rate=10000');
    const isThrottled = async (sender: ConsoleClient): Promise<boolean> => {
      await expectResponse(
        sender.post('records/send', {
          topic: 'uploads',
          key: null,
          value: randomBytes(12_000).toString('base64'),
          headers: [],
        }),
        200,
      );
      const metrics = await fetch(`http://${server().listeners.HTTP!}/metrics`);
      return /^tidemark_throttled_total\S* [1-9]/m.test(await metrics.text());
    };
    expect([await isThrottled(root), await isThrottled(client)]).to.deep.equal([false, true]);
  });
}
