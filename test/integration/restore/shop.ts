// The applications of the restore drill, in one process. They know nothing of backups, and report what they
// do to their parent. Arguments: the addresses for gRPC and for Kafka's protocol, each separated by commas.
// Any message from the parent stops new orders.
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';
import { connect, UnrecoverableError } from '@tidemark/client';

/**
 * What has happened to the order with an ID. For `tick`, the ID is that of a cron job, and for `error`, it is
 * the message. For `faxed`, a space and the generated ID of the job follow.
 */
export type Step =
  | 'audited'
  | 'error'
  | 'faxed'
  | 'flow-ran'
  | 'mailed'
  | 'placed'
  | 'shipped'
  | 'stopped'
  | 'tick';

const ORDER_INTERVAL_MS = 50;
const login = { username: 'shop', password: 'the password of the shop' };
const [brokers, kafkaBrokers] = process.argv.slice(2).map((addresses) => addresses.split(','));
const report = (step: Step, id: string): void => void process.send!([step, id]);

const tidemark = connect(brokers!, {
  config: {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.username': login.username,
    'sasl.password': login.password,
  },
  onError: (error) => {
    if (!(error instanceof UnrecoverableError)) report('error', String(error));
  },
});
const [orders, invoices] = [tidemark.topic<string>('shop-orders'), tidemark.topic<string>('shop-invoices')];
const [mails, parcels] = [tidemark.queue<string>('shop-mails'), tidemark.queue<string>('shop-parcels')];
const [faxes, stock] = [
  tidemark.queue<string>('shop-faxes'),
  tidemark.topic<string | undefined>('shop-stock'),
];

faxes.process(() => Promise.reject(new UnrecoverableError('the line is dead')));
orders.process('shop-shipping', ({ data }) => report('shipped', data));
orders.process('shop-billing', ({ data, transaction }) => invoices.send(data, { transaction }));
mails.process(({ id }) => (report('mailed', id), `sent ${id}`), { concurrency: 10 });
parcels.process(
  async (job) => {
    report('flow-ran', job.id);
    return job.data === 'item' ? job.id : (await job.children<string>()).map(({ result }) => result).join();
  },
  { concurrency: 10 },
);
tidemark.queue('shop-ticks').process(({ id }) => report('tick', id));

const kafka = new Kafka({
  brokers: kafkaBrokers!,
  sasl: { mechanism: 'scram-sha-256', ...login },
  logLevel: logLevel.NOTHING,
  retry: { maxRetryTime: 1_000, retries: 1_000 },
});
const auditor = kafka.consumer({ groupId: 'shop-audit', maxWaitTimeInMs: 200 });
await auditor.connect();
await auditor.subscribe({ topic: invoices.name, fromBeginning: true });
await auditor.run({
  eachMessage: ({ message }) => {
    report('audited', JSON.parse(String(message.value)) as string);
    return Promise.resolve();
  },
});

/** Adds one key to the compacted topic for good, updates another, and replaces a third. */
const book = (id: string, previous: string): Promise<unknown> =>
  tidemark.transaction((transaction) =>
    Promise.all([
      stock.send(id, { key: `sold-${id}`, transaction }),
      stock.send(id, { key: 'latest', transaction }),
      stock.send(id, { key: `reserved-${id}`, transaction }),
      stock.send(undefined, { key: `reserved-${previous}`, transaction }),
    ]),
  );

const stopping = new AbortController();
process.on('message', () => stopping.abort()).on('disconnect', () => process.exit());
for (let number = 0; !stopping.signal.aborted; number++) {
  const id = `${process.pid}-${number}`;
  const children = ['a', 'b'].map((item) => ({ queue: parcels, id: id + item, data: 'item' }));
  await Promise.all([
    orders.send(id),
    mails.add(id, { id }),
    tidemark.addFlow({ queue: parcels, id, data: 'parcel', children }),
    faxes.add(id).then((job) => report('faxed', `${id} ${job.id}`)),
    book(id, `${process.pid}-${number - 1}`),
    sleep(ORDER_INTERVAL_MS),
  ]).then(
    () => report('placed', id),
    (error: unknown) => report('error', String(error)),
  );
}
report('stopped', '');
