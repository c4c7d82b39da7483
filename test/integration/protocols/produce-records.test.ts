// ProduceRecords and ProduceRecordStream over real gRPC: statuses, permissions and memory. Faults are covered
// on simulated time, in plain-produce.test.ts.
import { status, type Client, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import { logService, peerService, recordService, type CallDefinition } from '@tidemark/grpc';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';
import { produce } from './producing-client.ts';

const records = [{ value: Buffer.from('order') }];

const statusName = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'OK',
    (error: unknown) => status[(error as ServiceError).code],
  );

/** Sends all requests without waiting, and returns the responses. Rejects with the status. */
async function exchange<Request, Response>(
  client: Client,
  { path, requestSerialize, responseDeserialize }: CallDefinition<Request, Response>,
  requests: readonly NoInfer<Request>[],
): Promise<Response[]> {
  const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  for (const request of requests) stream.write(request);
  stream.end();
  return (await stream.toArray()) as Response[];
}

describe('producing over plain gRPC', () => {
  let broker: SecuredBroker;

  before(async () => {
    broker = await SecuredBroker.start({
      listeners: 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,HTTP://127.0.0.1:0',
      'message.max.bytes': '5500000',
      'socket.request.max.bytes': '6000000',
      'auto.create.topics.enable': 'true',
      'client.buffer.max.bytes': `${16 * 1024 * 1024}`,
    });
  });
  after(() => broker.stop());

  it('needs the permission to write, and creates a topic only with the permission for that', async () => {
    const { client } = await broker.as('ann');
    const topic = 'of-ann';
    const both = async (): Promise<string[]> => [
      await statusName(
        exchange(client, recordService.ProduceRecordStream, [
          { start: { topics: [topic] } },
          { write: { topic, records } },
        ]),
      ),
      await statusName(produce(client, { topic, records })),
    ];
    const binding = { resourceType: 'topic', resourceName: topic, principal: 'User:ann' } as const;
    expect(await both()).to.deep.equal(['PERMISSION_DENIED', 'PERMISSION_DENIED']);
    await broker.allow({ ...binding, operation: 'write' });
    expect(await both()).to.deep.equal(['NOT_FOUND', 'NOT_FOUND']);
    await broker.allow({ ...binding, operation: 'create' });
    expect(await both()).to.deep.equal(['OK', 'OK']);
  });

  it('lets no client forward batches, not even a super user', async () => {
    const forwarding = exchange(broker.caller('CLIENT').client, logService.ForwardProduce, [
      { batches: [{}] },
    ]);
    expect(await statusName(forwarding)).to.equal('PERMISSION_DENIED');
  });

  it('lets no client fetch as a broker, not even a super user', async () => {
    const fetching = broker.caller('CLIENT').call(logService.ForwardFetch, {});
    expect(await statusName(fetching)).to.equal('PERMISSION_DENIED');
  });

  it('lets no client forward calls, not even a super user', async () => {
    for (const method of Object.values(peerService)) {
      const forwarding = exchange(broker.caller('CLIENT').client, method, [{ calls: [] }]);
      expect(await statusName(forwarding)).to.equal('UNIMPLEMENTED');
    }
  });

  it('returns INVALID_ARGUMENT for fields that cannot be honored', async () => {
    const { client } = broker.caller('CLIENT');
    for (const fields of [
      { topic: 'a b' },
      { partition: -1 },
      { acks: 9 as never },
      { records: [] },
      { records: [{ timestampMs: -2 }] },
      { records: [{ id: 'x'.repeat(257) }] },
      { records: [{ headers: [{ key: 'tidemark.record.id' }] }] },
    ]) {
      const call = produce(client, { topic: 'invalid', records, ...fields });
      expect(await statusName(call), JSON.stringify(fields)).to.equal('INVALID_ARGUMENT');
    }
  });

  it('stores records up to the limits of the topic and the listener', async () => {
    const { client } = broker.caller('CLIENT');
    const send = (bytes: number) =>
      produce(client, { topic: 'huge', records: [{ value: Buffer.alloc(bytes) }] });
    expect(await statusName(send(5_000_000))).to.equal('OK');
    expect(await send(5_999_950).catch(String)).to.match(/MESSAGE_TOO_LARGE: .*socket.request.max.bytes/);
  });

  it('lets streams and calls wait while the memory for writes is in use @extended', async () => {
    const { client } = broker.caller('CLIENT');
    const write = { topic: 'large', records: [{ value: Buffer.alloc(600_000) }] };
    await produce(client, write);
    const requests = [{ start: { topics: ['large'] } }, ...Array.from({ length: 8 }, () => ({ write }))];
    const stream = async (): Promise<number> =>
      (await exchange(client, recordService.ProduceRecordStream, requests)).filter(({ result }) => result)
        .length;
    const [first, second] = await Promise.all([
      stream(),
      stream(),
      produce(client, write),
      produce(client, write),
    ]);
    expect([first, second]).to.deep.equal([8, 8]);
  });
});
