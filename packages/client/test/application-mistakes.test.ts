// What applications that come from other libraries try. The compiler also checks the types in this file.
import { inspect } from 'node:util';
import {
  connect,
  Consumer,
  jsonDeserializer,
  type ShareRecordHandler,
  type RunOptions,
} from '@tidemark/client';
import { expect } from 'chai';
import { rejection, startFixture, type Fixture } from './fixture.ts';

interface Order {
  readonly item: string;
}

describe('an application that is used to other libraries', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture();
    fixture.cluster.addTopic('orders', 1);
  });
  afterEach(() => fixture.stop());

  it('gets an error for unknown properties, instead of a record without a value', async () => {
    const producer = fixture.producer();
    const send = async (record: object): Promise<string> =>
      (await rejection(producer.send(record as never))).message;
    expect(await send({ topic: 'orders', messages: [{ value: 'tea' }] })).to.match(
      /INVALID_RECORD.*unknown property "messages"; call send/,
    );
    expect(await send({ topic: 'orders', vaule: 'tea' })).to.contain('did you mean value?');
    expect((await producer.send({ topic: 'orders', value: 'tea' })).offset).to.equal(0);
    const run = fixture.consumer().run({ eachMessage: () => 1, partitionsConsumedConcurrently: 2 } as never);
    expect((await rejection(run)).message).to.contain('use concurrency');
  });

  it('learns which properties to pass instead of a plain value', async () => {
    await using tidemark = connect('localhost:9290');
    const wait = async (): Promise<unknown> => tidemark.queue('mails').wait('mail-1', 500 as never);
    expect((await rejection(wait())).message).to.contain(
      'wait: got a number instead of an object; pass one with any of timeout, signal',
    );
  });

  it('sees the value of a record in console.log', async () => {
    const producer = fixture.producer();
    for (const value of ['{"item":"tea"}', 'not JSON'])
      await producer.send({ topic: 'orders', key: 'ann', value });
    const consumer = fixture.consumer({ valueDeserializer: jsonDeserializer<Order> });
    consumer.assign([{ topic: 'orders', partition: 0, position: 'start' }]);
    const shown: string[] = [];
    for await (const record of consumer) {
      if (record.offset === 0) expect(record.value?.item).to.equal('tea');
      if (shown.push(inspect(record)) === 2) break;
    }
    expect(shown[0]).to.contain("key: <Bytes 'ann'>").and.to.contain("value: { item: 'tea' }");
    expect(shown[1]).to.contain("value: <Bytes 'not JSON'>");
  });

  it('can return anything from handlers, and name the type of JSON in either place', async () => {
    const handler: ShareRecordHandler<string, string> = () => Promise.resolve(1);
    const options: RunOptions<string, string> = { eachMessage: () => 1 };
    const { bootstrap: brokers } = fixture.cluster;
    const typed = new Consumer<Uint8Array, Order>({ brokers, valueDeserializer: jsonDeserializer });
    const untyped = new Consumer({ brokers, valueDeserializer: jsonDeserializer });
    const isUnknown: typeof untyped extends Consumer<Uint8Array, infer V>
      ? unknown extends V
        ? true
        : false
      : false = true;
    expect([handler, options, isUnknown]).to.have.length(3);
    await Promise.all([typed.close(), untyped.close()]);
  });
});
