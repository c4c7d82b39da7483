// A third-party client: `buf curl`, which only uses the server's reflection API.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { cleanEnvironment, startServer, type ServerProcess } from '../start-server.ts';

const BUF = fileURLToPath(new URL('../../../node_modules/.bin/buf', import.meta.url));
const run = promisify(execFile);

describe('a client that uses server reflection', () => {
  let server: ServerProcess;
  before(async () => {
    server = await startServer();
  });
  after(async () => {
    await server.dispose();
  });

  async function curl(...args: string[]): Promise<string> {
    const transport = ['curl', '--protocol', 'grpc', '--http2-prior-knowledge'];
    const { stdout } = await run(BUF, [...transport, ...args], { env: cleanEnvironment() });
    return stdout;
  }

  const call = async (method: string, request: unknown): Promise<unknown> =>
    JSON.parse(await curl('-d', JSON.stringify(request), `http://${server.address}/${method}`));

  const base64 = (text: string): string => Buffer.from(text).toString('base64');

  it('lists the services', async () => {
    expect((await curl('--list-services', `http://${server.address}`)).trim().split('\n')).to.include.members(
      [
        'grpc.health.v1.Health',
        'tidemark.internal.v1.AdminService',
        'tidemark.internal.v1.ClusterService',
        'tidemark.internal.v1.LogService',
      ],
    );
  });

  it('creates a topic, produces records and finds their end', async () => {
    const created = await call('tidemark.internal.v1.AdminService/CreateTopics', {
      topics: [{ name: 'plain', partitionCount: 2 }],
    });
    expect(created).to.have.nested.property('results[0].partitionCount', 2);
    const records = [
      { key: base64('k'), value: base64('one') },
      { value: base64('two'), headers: [{ key: 'h', value: base64('x') }] },
    ];
    await call('tidemark.v1.RecordService/ProduceRecords', { topic: 'plain', partition: 1, records });
    const listed = await call('tidemark.internal.v1.LogService/ListOffsets', {
      partitions: [{ topic: 'plain', partition: 1, timestampMs: -1 }],
    });
    expect(listed).to.have.nested.property('results[0].offset', '2');
  });

  it('receives errors by name', async () => {
    const response = await call('tidemark.internal.v1.LogService/ListOffsets', {
      partitions: [{ topic: 'absent' }],
    });
    expect(response).to.have.nested.property('results[0].error.name', 'UNKNOWN_TOPIC_OR_PARTITION');
  });
});
