// Jobs over plain gRPC, with two workers that resume their streams. The effect of a job is a record that the
// broker commits together with the result, so it must appear once, and in order among the jobs with the same
// key.
import { setTimeout as pause } from 'node:timers/promises';
import type { RpcResponse } from '../../../../../test/integration/protocols/generated-stubs.ts';
import { EFFECTS, ON_PURPOSE, PARTITIONS, type Effect, type Workload } from '../../workload.ts';
import { MAX_BACKLOG, QUEUE_OPTIONS } from '../jobs.ts';
import { Brokers, keyOf, LIVENESS } from './brokers.ts';

const QUEUE = 'soak-grpc-jobs';
/** The empty string stands for a job without a key. */
const KEYS = ['a', 'a', 'b', 'b', ''];
const ADD_TIMEOUT_MS = 10_000;
const RETRY_BACKOFF_MS = 500;

export async function startGrpcJobs(load: Workload): Promise<void> {
  await load.options.soak.admin.queues.create(QUEUE, { ...QUEUE_OPTIONS, partitions: PARTITIONS.length });
  const ledger = load.ledger('grpc-jobs');
  const brokers = new Brokers(load);
  // The ID makes retries safe. Giving up is not safe, because a late write could then follow the next job.
  const add = async (number: number): Promise<void> => {
    const key = KEYS[number % KEYS.length]!;
    const effect: Effect = { ledger: ledger.name, number, ...(key === '' ? {} : { orderKey: key }) };
    const jobs = [{ id: `job-${number}`, key, data: Buffer.from(JSON.stringify(effect)) }];
    for (;;) {
      try {
        await brokers.next().call('AddJobs', { queue: QUEUE, jobs }, ADD_TIMEOUT_MS);
        return;
      } catch (error) {
        brokers.onError('AddJobs', error);
        await pause(RETRY_BACKOFF_MS);
      }
    }
  };
  load.every(1_500, async () => ledger.outstanding < MAX_BACKLOG && ledger.write(add));
  for (const breakAt of [25, Infinity]) startWorker(load, brokers, breakAt);
}

function startWorker(load: Workload, brokers: Brokers, breakAt: number): void {
  const unconfirmed = new Map<string, ReturnType<typeof resultOf>>();
  let resumeToken: Uint8Array | undefined;
  brokers.keepOpen('ProcessJobs', {
    breakAt,
    start(streamNumber) {
      const deliveryIds = [...unconfirmed.values()].map(({ deliveryId }) => deliveryId);
      const resume = resumeToken && { resume: { resumeToken, streamNumber, deliveryIds } };
      return { start: { queue: QUEUE, slots: 2, liveness: LIVENESS, ...resume } };
    },
    onResponse({ started, job, confirmed }, stream) {
      if (started) {
        resumeToken = started.resumeToken;
        if (unconfirmed.size > 0) stream.send({ update: { results: [...unconfirmed.values()] } });
      } else if (job) {
        const result = resultOf(job);
        unconfirmed.set(keyOf(job.deliveryId), result);
        stream.send({ update: { results: [result] } });
      }
      for (const { deliveryId, error } of confirmed?.results ?? []) {
        unconfirmed.delete(keyOf(deliveryId));
        if (error) load.onError(`a result of ${QUEUE}: ${error.message}`);
      }
    },
  });
}

function resultOf({ deliveryId, key, attempt, data }: NonNullable<RpcResponse<'ProcessJobs'>['job']>) {
  return key === '' && attempt === 1
    ? { deliveryId, failed: { error: ON_PURPOSE } }
    : { deliveryId, completed: { records: [{ topic: EFFECTS, key, value: data }] } };
}
