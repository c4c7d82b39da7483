// A producer and a share consumer that use a queue over Kafka's protocol. Like Kafka's clients, they let the
// broker create missing topics.
import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { errorName } from '@tidemark/core';
import { nodeCodecs } from '@tidemark/compression';
import { BatchBuilder, RecordCursor } from '@tidemark/record';
import * as apis from '../../../packages/server/kafka/src/generated/apis.ts';
import type { KafkaClient } from '../../../packages/server/kafka/test/kafka-client.ts';
import { isLoading } from '../../../packages/server/kafka/test/kafka-member.ts';
import { recordsOf, ShareClient } from '../../../packages/server/kafka/test/share-client.ts';
import { until } from '../../eventually.ts';
import type { QueueUser, ReceivedJob, TestJob, TestWorker } from './queue-users.ts';

const [GAP, ACCEPT, RELEASE] = [0, 1, 2];
const GROUP_RESOURCE = 32;
const SET = 0;
const RECORD_LIMIT = 1;
const LEAVE_EPOCH = -1;

/** `connect` opens a connection, which the caller closes after the test. */
export const kafkaUser = (connect: () => Promise<KafkaClient>): QueueUser => ({
  async add(name, jobs) {
    const client = await connect();
    await topicId(client, name);
    const { responses } = await client.send(apis.produce, 12, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 120_000,
      topicData: [{ name, topicId: '', partitionData: [{ index: 0, records: batchOfJobs(jobs) }] }],
    });
    expect(responses[0]!.partitionResponses[0]).to.include({ errorCode: 0 });
  },
  async work(name, slots) {
    const client = await connect();
    const worker = new KafkaWorker(client, name, await topicId(client, name), slots);
    await worker.join();
    return worker;
  },
  async read(name) {
    const client = await connect();
    for (const topic of [name, `${name}-dead`]) await topicId(client, topic);
  },
  async setPaused(resourceName, isPaused) {
    const configs = [{ name: 'share.paused', configOperation: SET, value: `${isPaused}` }];
    const request = {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName, configs }],
      validateOnly: false,
    };
    const { responses } = await (await connect()).send(apis.incrementalAlterConfigs, 1, request);
    expect(responses[0]).to.include({ errorCode: 0 });
  },
});

async function topicId(client: KafkaClient, name: string): Promise<string> {
  let id = '';
  await until(async () => {
    const request = { topics: [{ name, topicId: '' }], allowAutoTopicCreation: true };
    const [topic] = (await client.send(apis.metadata, 12, request)).topics;
    id = topic!.topicId!;
    return topic!.errorCode === 0 && topic!.partitions[0]!.errorCode === 0;
  });
  return id;
}

function batchOfJobs(jobs: readonly TestJob[]): Buffer {
  const builder = new BatchBuilder({ capacityBytes: 1_024 });
  for (const { data, id, key, priority, delayMs } of jobs) {
    const headers = Object.entries({
      'tidemark.job.id': id,
      JMSPriority: priority,
      'tidemark.delay.ms': delayMs,
    }).flatMap(([name, value]) =>
      value === undefined ? [] : [{ key: name, value: Buffer.from(`${value}`) }],
    );
    builder.append(
      Date.now(),
      key === undefined ? null : Buffer.from(key),
      Buffer.from(JSON.stringify(data)),
      headers,
    );
  }
  return Buffer.from(builder.build({}));
}

class KafkaWorker implements TestWorker {
  readonly #session: ShareClient;
  readonly #queue: string;
  readonly #memberId = randomUUID();
  readonly #jobs: ReceivedJob[] = [];
  #memberEpoch = 0;
  #freeSlots: number;

  constructor(client: KafkaClient, queue: string, topic: string, slots: number) {
    this.#session = new ShareClient(client, topic, this.#memberId, queue);
    this.#queue = queue;
    this.#freeSlots = slots;
  }

  /** Resolves when the member has its partition, and has fetched from it once. */
  async join(): Promise<void> {
    await this.#session.client.send(apis.findCoordinator, 6, { keyType: 0, coordinatorKeys: [this.#queue] });
    await until(async () => {
      const { errorCode, memberEpoch, assignment } = await this.#heartbeat(this.#memberEpoch);
      if (isLoading(errorCode)) return false;
      if (errorCode !== 0) throw new Error(errorName(errorCode));
      this.#memberEpoch = memberEpoch;
      return (assignment?.topicPartitions.length ?? 0) > 0;
    });
    await this.#fetch();
  }

  async poll(): Promise<ReceivedJob | undefined> {
    if (this.#jobs.length === 0 && this.#freeSlots > 0) await this.#fetch();
    return this.#jobs.shift();
  }

  async close(): Promise<void> {
    if (this.#memberEpoch === LEAVE_EPOCH) return;
    this.#memberEpoch = LEAVE_EPOCH;
    this.#session.epoch = LEAVE_EPOCH;
    await this.#session.acknowledge();
    await this.#heartbeat(LEAVE_EPOCH);
  }

  #heartbeat(memberEpoch: number) {
    return this.#session.client.send(apis.shareGroupHeartbeat, 1, {
      groupId: this.#queue,
      memberId: this.#memberId,
      memberEpoch,
      rackId: null,
      subscribedTopicNames: memberEpoch === 0 ? [this.#queue] : null,
    });
  }

  async #fetch(): Promise<void> {
    const fetched = await this.#session.fetch({
      maxRecords: this.#freeSlots,
      shareAcquireMode: RECORD_LIMIT,
    });
    if (fetched.errorCode !== 0) throw new Error(errorName(fetched.errorCode));
    const acquired = fetched.responses[0]?.partitions[0]?.acquiredRecords ?? [];
    if (acquired.length === 0) return;
    const values = new Map<number, string>();
    const cursor = new RecordCursor({ codecs: nodeCodecs() });
    cursor.load(recordsOf(fetched));
    while (cursor.next()) values.set(cursor.offset, Buffer.from(cursor.value()!).toString());
    for (const { firstOffset, lastOffset, deliveryCount } of acquired) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const acknowledge = async (type: number): Promise<void> => {
          expect(await this.#session.acknowledge([offset, offset, type])).to.equal('ok');
          this.#freeSlots += 1;
        };
        const value = values.get(offset);
        this.#freeSlots -= 1;
        if (value === undefined) await acknowledge(GAP);
        else {
          const data = JSON.parse(value) as string;
          this.#jobs.push({
            data,
            attempt: deliveryCount,
            complete: () => acknowledge(ACCEPT),
            fail: () => acknowledge(RELEASE),
          });
        }
      }
    }
  }
}
