// A SCRAM login has two requests. If the broker behind a shared address, such as a Kubernetes Service, stops
// between them, the second request reaches a broker that does not know the first.
import { once } from 'node:events';
import { connect, createServer, type ClientHttp2Session, type Http2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import { authService, Channel, clusterService } from '@tidemark/grpc';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';

const LOGIN = { mechanism: 'SCRAM-SHA-256', user: 'ann', password: 'secret' } as const;
const CONFIG = {
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.username': LOGIN.user,
  'sasl.password': LOGIN.password,
} as const;

describe('a login whose second request reaches another broker', () => {
  let brokers: SecuredBroker[];
  let upstreams: ClientHttp2Session[];
  let relay: Http2Server;
  let address: string;
  let begunLogins: number;
  /** The second requests of this many logins go to the other broker. */
  let interruptions: number;

  before(async () => {
    const settings = {
      'super.users': 'User:ANONYMOUS;User:ann',
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '1',
    };
    brokers = await Promise.all([SecuredBroker.start(settings), SecuredBroker.start()]);
    await brokers[0]!.createUser(LOGIN.user, LOGIN.password);
    upstreams = brokers.map((broker) => connect(`http://127.0.0.1:${broker.port('CLIENT_SASL')}`));
    relay = createServer().on('stream', (stream, headers) => {
      if (headers[':path'] === authService.StartAuthentication.path) begunLogins += 1;
      const isInterrupted = headers[':path'] === authService.FinishAuthentication.path && interruptions-- > 0;
      const upstream = upstreams[isInterrupted ? 1 : 0]!.request(headers);
      let trailers = {};
      upstream.on('trailers', (received: object) => (trailers = received));
      upstream.on('response', (response) => {
        if (stream.closed) return;
        stream.respond(response, { waitForTrailers: true });
        upstream.pipe(stream);
      });
      stream.on('wantTrailers', () => stream.sendTrailers(trailers));
      for (const each of [stream, upstream]) each.on('error', () => undefined);
      stream.pipe(upstream);
    });
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    address = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  });

  beforeEach(() => {
    begunLogins = 0;
  });

  after(async () => {
    relay.close();
    for (const upstream of upstreams) upstream.destroy();
    await Promise.all(brokers.map((broker) => broker.stop()));
  });

  async function failureOfCall(password: string = LOGIN.password): Promise<string | undefined> {
    const channel = new Channel(address, { login: { ...LOGIN, password } });
    try {
      return await channel.unary(clusterService.DescribeCluster, {}).then(() => undefined, String);
    } finally {
      channel.close();
    }
  }

  it('begins again', async () => {
    interruptions = 2;
    expect(await failureOfCall()).to.equal(undefined);
    expect(begunLogins).to.equal(3);
  });

  it('fails, and names the load balancer, if that happens every time', async () => {
    interruptions = Infinity;
    expect(await failureOfCall()).to.match(/SASL_AUTHENTICATION_FAILED.*a load balancer/);
    expect(begunLogins).to.equal(3);
  });

  it('does not repeat a wrong password', async () => {
    interruptions = 1;
    expect(await failureOfCall('wrong')).to.contain('wrong user, password or mechanism');
    expect(begunLogins).to.equal(2);
  });

  it('does not stop a consumer that looks for its coordinator', async () => {
    await brokers[0]!.broker.createTopic('orders');
    const producer = new Producer({ brokers: [`127.0.0.1:${brokers[0]!.port('CLIENT')}`] });
    await producer.send({ topic: 'orders', value: 'first' }).finally(() => producer.close());
    interruptions = 1;
    const consumer = new Consumer({
      brokers: [address],
      groupId: 'billing',
      config: { ...CONFIG, 'auto.offset.reset': 'earliest' },
      valueDeserializer: stringDeserializer,
    });
    try {
      consumer.subscribe(['orders']);
      const first = await consumer.records()[Symbol.asyncIterator]().next();
      expect(first).to.have.nested.property('value.value', 'first');
    } finally {
      await consumer.close();
    }
  });
});
