// What the console needs to read records: READ on the topic, and nothing else.
import { expect } from 'chai';
import { startServer, type ServerProcess } from '../start-server.ts';

describe('records in the console, for a user who may only read one topic @extended', () => {
  let server: ServerProcess;
  const get = async (path: string): Promise<unknown> =>
    (await fetch(`http://${server.listeners.CONSOLE!}/api/${path}`)).json();
  before(async () => {
    server = await startServer({
      settings: {
        listeners: 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,CONSOLE://127.0.0.1:0',
        'authorizer.class.name': 'StandardAuthorizer',
        'allow.everyone.if.no.acl.found': 'true',
        'auto.create.topics.enable': 'true',
      },
    });
    for (const line of [
      'topic create orders salaries',
      'produce orders -k ann',
      'produce salaries -k ann',
      'acl add --allow User:ANONYMOUS --operation read --topic orders',
      'acl add --allow User:ANONYMOUS --operation describe --topic salaries',
      'acl add --allow User:admin --operation all --group *',
      'acl add --allow User:admin --operation all --cluster',
    ]) {
      const { code, stderr } = await server.cli(line.split(' '), 'paid\n');
      expect(code, stderr).to.equal(0);
    }
  });
  after(() => server.dispose());

  it('browses and traces it', async () => {
    expect(await get('records?topic=orders')).to.nested.include({ 'records[0].offset': '0' });
    expect(await get('record/path?topic=orders&partition=0&offset=0')).to.nested.include({
      'groups.total': 0,
    });
  });

  it('shows a forbidden topic as an error, and still searches the others', async () => {
    const denied = 'TOPIC_AUTHORIZATION_FAILED';
    for (const path of [
      'records?',
      'record?offset=0&',
      'record/copy?offset=0&',
      'record/download?offset=0&part=value&',
    ])
      expect(await get(`${path}topic=salaries&partition=0`)).to.nested.include({ 'error.code': denied });
    expect(await get('records/find?keyOrJobId=ann')).to.nested.include({
      'topics[0].records[0].topic': 'orders',
      'topics[1].error.code': denied,
    });
  });

  it('does not create a topic by looking at it', async () => {
    for (const path of ['records?', 'records/find?keyOrJobId=ann&', 'record?partition=0&offset=0&'])
      expect(await get(`${path}topic=ordres`)).to.nested.include({
        'error.code': 'UNKNOWN_TOPIC_OR_PARTITION',
      });
    expect((await server.cli(['topic', 'list'])).stdout).not.to.include('ordres');
  });
});
