// Runs the commands of library-client.ts with Node's `connect()`. Usage: main.ts SETTINGS
import { createInterface } from 'node:readline';
import * as library from '@tidemark/client';
import {
  decode,
  type Failure,
  type Flow,
  type GroupOptions,
  type JobInfo,
  type NewJob,
  type Output,
  type WorkerOptions,
} from '../../driver-protocol.ts';
import { emit, settings, tidemark } from './connection.ts';
import { describeItem, handler, replies, send, write, type Reply } from './handlers.ts';

type Texts = Readonly<
  Record<'operation' | 'name' | 'group' | 'target' | 'argument' | 'expression' | 'timeZone' | 'acks', string>
>;

/** Each operation has only some of these fields. */
interface Command extends Texts, Flow, GroupOptions, WorkerOptions {
  readonly id: number;
  readonly raw?: boolean;
  readonly follow?: boolean;
  readonly limitMs?: number;
  readonly records: readonly NewJob[];
  readonly outputs: readonly Output[];
}

/** The other libraries have a class for each of these groups of errors. */
const KINDS = {
  PermissionDenied: /AUTHORIZATION_FAILED/,
  Authentication: /AUTHENTICATION_FAILED/,
  InvalidRequest: /^INVALID_(RECORD|REQUEST)$|TOO_LARGE/,
  NotFound: /NOT_FOUND|UNKNOWN_TOPIC/,
  Unavailable: /NETWORK_EXCEPTION|TIMED_OUT|THROTTLING/,
  JobFailed: /HandlerError|INVALID_RECORD_STATE/,
};
const BYTES = { serializer: library.bytesSerializer, deserializer: library.bytesDeserializer };

const workers: library.Worker[] = [];

function describeError(error: unknown): Failure {
  const name = error instanceof library.TidemarkError ? error.error : (error as Error).name;
  const [kind = ''] = Object.entries(KINDS).find(([, names]) => names.test(name)) ?? [];
  return { kind, name, message: (error as Error).message };
}

function dataFormat({
  raw,
  laterTimes,
}: Partial<Command>): Pick<library.TopicOptions<unknown>, 'deserializer'> {
  if (laterTimes === undefined) return raw ? BYTES : {};
  let calls = 0;
  return {
    deserializer(bytes) {
      if (calls++ < laterTimes) throw new (calls % 2 ? library.RetryAfter : library.Postpone)(100);
      return library.jsonDeserializer(bytes);
    },
  };
}

const topicOf = (command: Command): library.Topic =>
  tidemark.topic(command.name, { ...dataFormat(command), acks: command.acks === 'leader' ? 1 : 'all' });

function startWorker(command: Command): library.Worker {
  const { operation, name, group, target, attempts, deadLetterTopic, concurrency } = command;
  const { backoffMs: backoff, maxProcessingMs: maxProcessingTime } = command;
  const options = { attempts, backoff, deadLetterTopic, maxProcessingTime };
  switch (operation) {
    case 'work':
      return tidemark
        .queue(name, dataFormat(command))
        .process(handler(command), { concurrency, maxProcessingTime });
    case 'capitalize': {
      const capitals = tidemark.topic(target);
      return tidemark
        .topic<string>(name)
        .process(group, ({ data, key, transaction }) =>
          capitals.send(data.toUpperCase(), { key, transaction }),
        );
    }
    case 'processBoth': {
      const topics = [topicOf(command), tidemark.topic(target, dataFormat({ raw: true }))];
      return tidemark.process(topics, group, handler(command), options);
    }
    default:
      return topicOf(command).process(group, handler(command), options);
  }
}

function describeWorker({ status: { state, lastError, running, abandoned } }: library.Worker): object {
  return {
    state,
    error: lastError === undefined ? '' : describeError(lastError).message,
    running,
    abandoned,
  };
}

const jobOptions = ({ job, key, headers, delayMs }: NewJob) => ({
  id: job || undefined,
  key,
  headers,
  delay: delayMs,
});

const toFlow = (job: Flow): library.Flow => ({
  ...jobOptions(job),
  queue: tidemark.queue(job.queue),
  data: job.data,
  optional: job.optional,
  children: job.children?.map(toFlow),
});

const describeJob = ({ id, state, data }: JobInfo): JobInfo => ({ id, state, data });

async function runOnQueue(queue: library.Queue, command: Command): Promise<unknown> {
  const { operation, argument, records } = command;
  const add = async (job: NewJob): Promise<string> =>
    (await queue.add(job.data, { ...jobOptions(job), debounce: job.debounceMs })).id;
  switch (operation) {
    case 'add':
      return add(command);
    case 'addMany':
      return queue.addMany(records.map((job) => ({ data: job.data, ...jobOptions(job) })));
    case 'addConcurrently':
      return Promise.all(records.map((job) => add(job).catch(describeError)));
    case 'wait':
      return queue.wait(command.job!, { timeout: command.limitMs });
    case 'find': {
      const job = await queue.find(argument);
      return job && { ...describeJob(job), result: job.result ?? null };
    }
    case 'list':
      return (await queue.list(argument as library.JobState)).map(describeJob);
    case 'counts': {
      const { waiting, delayed, active, retrying, dead } = await queue.counts();
      return { waiting, delayed, active, retrying, dead };
    }
    case 'cron':
      return Number(
        await queue.cron(argument, command.expression, command.data, { timeZone: command.timeZone }),
      );
    case 'crons':
      return (await queue.crons()).map(({ name, expression, timeZone }) => ({ name, expression, timeZone }));
    case 'cancel':
    case 'runNow':
    case 'resend':
    case 'discard':
    case 'removeCron':
    case 'resendAll':
    case 'discardAll':
      return queue[operation](argument);
    default:
      throw new Error(`unknown operation ${operation}`);
  }
}

async function run(command: Command): Promise<unknown> {
  switch (command.operation) {
    case 'send':
      return send(topicOf(command), command);
    case 'produce': {
      const topic = topicOf(command);
      const outcomes = await Promise.allSettled(command.records.map((record) => send(topic, record)));
      return outcomes.flatMap((each) => (each.status === 'rejected' ? [describeError(each.reason)] : []));
    }
    case 'transaction':
      return tidemark.transaction((transaction) => write(transaction, command.outputs));
    case 'read': {
      const signal = command.limitMs === undefined ? undefined : AbortSignal.timeout(command.limitMs);
      for await (const record of topicOf(command).read({ follow: command.follow, signal }))
        emit({ id: command.id, item: describeItem(record) });
      return signal?.throwIfAborted();
    }
    case 'process':
    case 'processBoth':
    case 'transform':
    case 'capitalize':
    case 'work':
      return workers.push(startWorker(command));
    case 'addFlow':
      return (await tidemark.addFlow(toFlow(command))).id;
    case 'status':
      return { isHealthy: tidemark.isHealthy(), workers: workers.map(describeWorker) };
    case 'close':
      return tidemark.close({ timeout: settings.closeTimeoutMs });
    default:
      return runOnQueue(tidemark.queue(command.name), command);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const command = decode(line) as Command | Reply;
  if ('call' in command) replies.get(command.call)!(command);
  else
    run(command).then(
      (result = null) => emit({ id: command.id, result }),
      (error: unknown) => emit({ id: command.id, error: describeError(error) }),
    );
}
