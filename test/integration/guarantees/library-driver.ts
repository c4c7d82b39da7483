// Our libraries for Python and Go.
import { deferred } from '@tidemark/async';
import type { Admin } from '@tidemark/client/admin';
import type { Settings } from '../../clients/driver-protocol.ts';
import type { LibraryClient } from '../../clients/library-client.ts';
import { until } from '../../eventually.ts';
import type { ReceivedJob } from '../queues/queue-users.ts';
import type { Driver } from './driver.ts';

/** A broker retries a refused write for 5 s before it reports the cause. */
const TRY_MS = 7000;

export function libraryDriver(
  connect: (settings?: Partial<Settings>) => LibraryClient,
  admin: Admin,
): Driver {
  const client = connect();
  return {
    openWriter: (topic) =>
      Promise.resolve(async (data) => {
        const [failure] = await client.produce(topic, [{ data }]);
        if (failure !== undefined) throw new Error(failure.message);
      }),
    async tryWrite(topic, value, acks) {
      if (acks === 'leader') {
        await client.send(topic, value, { acks });
        return;
      }
      await connect({ sendTimeoutMs: TRY_MS })
        .send(topic, value)
        .catch((cause: unknown) => {
          // On a slow machine, the time can run out before a broker has answered.
          const isUnanswered = /^(NETWORK_EXCEPTION|REQUEST_TIMED_OUT)$/.test((cause as Error).name);
          throw isUnanswered ? new Error('DEADLINE_EXCEEDED', { cause }) : cause;
        });
    },
    follow: (topic, seen) => client.follow(topic, ({ data }) => seen.push(data as string)),
    async copyNext(input, outputs) {
      const member = connect();
      let first: unknown;
      // A dead letter would move the group past a refused record, so it goes to the topic that refuses.
      const options = { backoffMs: 3_600_000, deadLetterTopic: outputs.at(-1)! };
      member.transform(
        input,
        input,
        ({ data }) => {
          if (data !== (first ??= data)) throw new Error('only one record is copied');
          return outputs.map((topic) => ({ topic, data }));
        },
        options,
      );
      await until(
        async () =>
          member.failures.length > 0 || ((await admin.groups.listOffsets(input))[0]?.offset ?? 0) > 0,
      );
      member.requireRunning();
      await member.close();
    },
    jobs: {
      add: (queue, jobs) => Promise.all(jobs.map(({ data }) => client.add(queue, data, data))),
      work(queue, concurrency) {
        const jobs: ReceivedJob[] = [];
        client.work(
          queue,
          ({ data, attempt }) => {
            const result = deferred();
            jobs.push({
              data: data as string,
              attempt,
              complete: () => result.resolve(),
              fail: () => result.reject(new Error('failed')),
            });
            return result.promise;
          },
          { concurrency },
        );
        return { poll: () => jobs.shift(), close: () => client.close() };
      },
    },
  };
}
