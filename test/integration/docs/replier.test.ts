// Runs examples/replies in a real process.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'chai';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { cleanEnvironment, startServer, type ServerProcess } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

describe('the example with reply topics @extended', () => {
  let server: ServerProcess;
  before(async () => void (server = await startServer()));
  after(() => server.dispose());

  it('replies in the requested partition, but only of an allowed topic', async () => {
    const brokers = [server.address];
    const [admin, producer] = [new Admin({ brokers }), new Producer({ brokers })];
    const consumer = new Consumer({ brokers, valueDeserializer: stringDeserializer });
    for (const name of ['greetings', 'greetings-replies', 'payments'])
      await admin.topics.create({ name, partitions: 2 });
    const replier = spawn(process.execPath, ['examples/replies/replier.js', server.address], {
      cwd: ROOT,
      env: cleanEnvironment(),
    });
    try {
      for (const topic of ['payments', 'greetings-replies']) {
        const headers = {
          kafka_replyTopic: topic,
          kafka_replyPartition: Uint8Array.of(0, 0, 0, 1),
          kafka_correlationId: '7',
        };
        await producer.send({ topic: 'greetings', partition: 0, value: 'ann', headers });
      }
      consumer.assign([{ topic: 'greetings-replies', partition: 1, position: 'start' }]);
      const [reply] = await consumer.poll({ timeoutMs: 60_000 });
      expect([reply!.value, Buffer.from(reply!.headers[0]!.value!).toString()]).to.deep.equal([
        'hello, ann',
        '7',
      ]);
      const [end] = await admin.topics.listOffsets([{ topic: 'payments', partition: 1, spec: 'end' }]);
      expect(end!.offset).to.equal(0);
      replier.kill('SIGTERM');
      expect(await once(replier, 'exit')).to.deep.equal([0, null]);
    } finally {
      replier.kill('SIGKILL');
      await Promise.all([admin.close(), producer.close(), consumer.close()]);
    }
  });
});
