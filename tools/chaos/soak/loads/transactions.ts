// Transactions, of which every fifth is aborted. A consumer group copies the committed records exactly once.
import { connect, Producer } from '@tidemark/client';
import { EFFECTS, PARTITIONS, type Effect, type Workload } from '../workload.ts';

const TOPIC = 'soak-orders';

export async function startTransactions(load: Workload): Promise<void> {
  const { client, onError } = load;
  await load.options.soak.admin.topics.create({ name: TOPIC, partitions: PARTITIONS.length });
  const ledger = load.ledger('transactions');
  const config = { ...client.config, 'transactional.id': TOPIC, 'transaction.timeout.ms': 30_000 };
  let producer = new Producer({ ...client, config });
  const send = async (number: number): Promise<'aborted' | undefined> => {
    const value = JSON.stringify({ ledger: ledger.name, number });
    try {
      await producer.beginTransaction();
      await producer.send({ topic: TOPIC, partition: number % PARTITIONS.length, value });
      const isAborted = number % 5 === 4;
      await (isAborted ? producer.abortTransaction() : producer.commitTransaction());
      return isAborted ? 'aborted' : undefined;
    } catch (error) {
      const failed = producer;
      producer = new Producer({ ...client, config });
      await failed.close({ timeoutMs: 0 });
      throw error;
    }
  };
  load.every(3_000, () => ledger.write(send));

  const tidemark = connect(client.brokers, { config: client.config, onError });
  const effects = tidemark.topic<Effect>(EFFECTS);
  tidemark
    .topic<Effect>(TOPIC)
    .process('soak-billing', ({ data, transaction }) => effects.send(data, { transaction }));
}
