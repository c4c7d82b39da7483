// The kafkajs client for the leader kills. ../client-process.ts describes the arguments and the output.
import { setTimeout as pause } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';

const [brokers = '', topic = '', everyMs] = process.argv.slice(2);
const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const kafka = new Kafka({
  brokers: brokers.split(','),
  logLevel: logLevel.NOTHING,
  // By default, kafkajs waits up to 30 s between two attempts.
  retry: { maxRetryTime: 1000, retries: 100 },
});

// After the loss of its coordinator, kafkajs joins as a new member. The group then waits until the session of
// the previous one expires.
const consumer = kafka.consumer({ groupId: topic, sessionTimeout: 10_000 });
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
await consumer.run({
  eachMessage: ({ message }) => Promise.resolve(void say(`read ${String(message.value)}`)),
});

const input = process.stdin.resume();
// Without `maxInFlightRequests`, kafkajs can write records out of order.
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
await producer.connect();
const waiting: string[][] = [[], [], []];

/**
 * One call of `send` for each partition: if a call contains several partitions and a leader changes
 * meanwhile, kafkajs 2.2.4 can report success without having written the records of one of them.
 */
async function write(partition: number): Promise<void> {
  while (!input.readableEnded || waiting[partition]!.length > 0) {
    const values = waiting[partition]!.splice(0);
    if (values.length === 0) {
      await pause(1);
      continue;
    }
    const messages = values.map((value) => ({ value, partition }));
    const error = await producer.send({ topic, acks: -1, messages }).then(
      () => undefined,
      (thrown: unknown) => String(thrown),
    );
    for (const value of values) say(error === undefined ? `acked ${value}` : `failed ${value} ${error}`);
  }
}

const writing = Promise.all([write(0), write(1), write(2)]);
let sent = 0;
while (!input.readableEnded) {
  waiting[sent % 3]!.push(`${sent}`);
  sent++;
  await pause(Number(everyMs));
}
await writing;
await producer.disconnect();
say(`sent ${sent}`);
process.on('SIGTERM', () => void consumer.disconnect().then(() => process.exit()));
