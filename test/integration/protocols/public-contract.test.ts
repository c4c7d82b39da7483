// What applications rely on in the files of proto/tidemark/v1.
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Server, ServerCredentials, status, type handleUnaryCall } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  PUBLIC_FOLDER,
  publicDefinitions,
  publicMethods,
  statusName,
  Stubs,
  type RpcName,
} from './generated-stubs.ts';

interface ServiceConfig {
  readonly methodConfig: readonly {
    readonly name: readonly { readonly service: string; readonly method: RpcName }[];
    readonly retryPolicy: { readonly retryableStatusCodes: readonly string[] };
  }[];
}

const text = readFileSync(`${PUBLIC_FOLDER}/service-config.json`, 'utf8');
const { methodConfig } = JSON.parse(text) as ServiceConfig;

describe('the public protos', () => {
  it('import nothing from another package', () => {
    expect(Object.keys(publicDefinitions).filter((name) => !name.startsWith('tidemark.v1.'))).to.deep.equal(
      [],
    );
  });
});

describe('the service config', () => {
  it('has one policy for each unary call, and none for streams, which must resume', () => {
    const listed = methodConfig.flatMap(({ name }) =>
      name.map(({ service, method }) => `/${service}/${method}`),
    );
    const expected = Object.values(publicMethods).filter(({ responseStream }) => !responseStream);
    expect(listed.sort()).to.deep.equal(expected.map(({ path }) => path).sort());
  });

  it('repeats a change with an unknown outcome only if a second attempt has the same result', () => {
    const changes = methodConfig
      .filter(({ retryPolicy }) => retryPolicy.retryableStatusCodes.join() !== 'RESOURCE_EXHAUSTED')
      .flatMap(({ name }) => name.map(({ method }) => method))
      .filter((method) => !/^(Describe|Find|Get|List)/.test(method));
    expect(changes).to.have.members([
      'AddPartitions',
      'AlterConfig',
      'AlterQueue',
      'CommitTransaction',
      'DeclareQueue',
      'PutRecurringJob',
    ]);
  });

  it('makes a gRPC client repeat these calls and no others', async () => {
    const cases = [
      ['DescribeTopic', status.UNAVAILABLE, 'OK'],
      ['AddJobs', status.RESOURCE_EXHAUSTED, 'OK'],
      ['ProduceRecords', status.UNAVAILABLE, 'UNAVAILABLE'],
      ['DescribeQueue', status.NOT_FOUND, 'NOT_FOUND'],
    ] as const;
    const server = new Server();
    for (const [name, code] of cases) {
      let attempts = 0;
      const failOnce: handleUnaryCall<object, object> = (_call, respond) =>
        respond(attempts++ === 0 ? { code } : null, {});
      server.addService({ [name]: publicMethods[name] }, { [name]: failOnce });
    }
    const port = await promisify(server.bindAsync.bind(server))(
      '127.0.0.1:0',
      ServerCredentials.createInsecure(),
    );
    const stubs = new Stubs(`127.0.0.1:${port}`, { 'grpc.service_config': text });
    const outcomes = await Promise.all(cases.map(([name]) => statusName(stubs.call(name, {}))));
    stubs.close();
    server.forceShutdown();
    expect(outcomes).to.deep.equal(cases.map(([, , outcome]) => outcome));
  });
});
