// Fills a cluster so that the first page of each list is expensive: all of its topics, groups and queues have
// a backlog.
import { connect, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';

export interface ContentSize {
  readonly topics: number;
  readonly groups: number;
  readonly replicas: number;
}

const GROUPS_PER_QUEUE = 20;
const RECORDS = 10;
const GROUPS_WITH_BACKLOG = 100;
const AT_ONCE = 250;

const nameOf = (prefix: string, at: number): string => `${prefix}-${String(at).padStart(5, '0')}`;

async function inBatches(count: number, work: (batch: readonly number[]) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += AT_ONCE)
    await work(Array.from({ length: Math.min(AT_ONCE, count - first) }, (_, at) => first + at));
}

function throwFirstError(results: readonly { readonly error?: Error | undefined }[]): void {
  for (const { error } of results) if (error !== undefined) throw error;
}

/** The topics of the queues are in addition to `topics`. */
export async function fillCluster(
  brokers: readonly string[],
  { topics, groups, replicas }: ContentSize,
): Promise<void> {
  const [admin, producer, tidemark] = [
    new Admin({ brokers }),
    new Producer({ brokers }),
    connect(brokers.join()),
  ];
  const addGroup = async (at: number): Promise<void> => {
    const topic = nameOf('events', at % topics);
    await Promise.all(
      Array.from({ length: at < GROUPS_WITH_BACKLOG ? RECORDS : 0 }, () =>
        producer.send({ topic, value: new Uint8Array(100) }),
      ),
    );
    throwFirstError(await admin.groups.alterOffsets(nameOf('app', at), [{ topic, partition: 0, offset: 0 }]));
  };
  const addQueue = async (at: number): Promise<void> => {
    const name = nameOf('jobs', at);
    const queue = tidemark.queue(name);
    await Promise.all([queue.add({ at }), queue.add({ at }, { delay: '1h' })]);
    const { partitions } = await admin.topics.describe(name);
    throwFirstError(
      await admin.groups.alterShareOffsets(
        name,
        partitions.map(({ partition }) => ({ topic: name, partition, startOffset: 0 })),
      ),
    );
    await admin.groups.bind(name, nameOf('events', at % topics), 'order.#');
  };
  try {
    const shape = { partitions: 1, replicationFactor: replicas, configs: { 'retention.ms': '30d' } };
    await inBatches(topics, async (batch) =>
      throwFirstError(
        await admin.topics.createMany(batch.map((at) => ({ name: nameOf('events', at), ...shape }))),
      ),
    );
    const queues = Math.ceil(groups / GROUPS_PER_QUEUE);
    await inBatches(groups - queues, (batch) => Promise.all(batch.map(addGroup)));
    await inBatches(queues, (batch) => Promise.all(batch.map(addQueue)));
  } finally {
    await Promise.all([admin.close(), producer.close(), tidemark.close()]);
  }
}
