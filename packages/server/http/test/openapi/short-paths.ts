// Describes the short paths. Their parameters come from the routes. The schemas of their responses are
// written here, and test/integration/http/openapi.test.ts compares them with real responses.

import type { Route } from '../../src/routes/route.ts';
import { ROUTES } from '../../src/routes/router.ts';
import {
  content,
  errorResponse,
  listOf,
  object,
  reference,
  type Schema,
  type Schemas,
} from './json-schema.ts';

const typed = (type: string | readonly string[]) => (description: string) => ({ type, description });
const [text, integer, boolean] = [typed('string'), typed('integer'), typed('boolean')];
const time = (event: string) => integer(`When ${event}, in milliseconds since the Unix epoch.`);
const oneOf = (description: string, ...values: readonly string[]) => ({ ...text(description), enum: values });
const base64 = (description: string) => ({ ...text(description), contentEncoding: 'base64' });

const bytes = (name: string, description: string): Schemas => ({
  [name]: typed(['string', 'null'])(description),
  [`${name}Base64`]: base64(`Replaces \`${name}\` if that is not UTF-8 text.`),
});
const workerJson = (name: string, description: string): Schemas => ({
  [name]: { description },
  [`${name}Base64`]: base64(`Replaces \`${name}\` if that is not JSON.`),
});
const OF_WORKER = {
  ...workerJson('result', 'The JSON with which the job was completed.'),
  ...workerJson('progress', 'The JSON that the worker has reported last.'),
};
const partition = integer('The number of the partition.');
const headers = listOf(reference('Header'));

export const SHORT_PATH_SCHEMAS: Schemas = {
  Error: object(
    'An error.',
    {
      code: text("gRPC's status in lower case, such as `not_found`."),
      name: text("Kafka's name of the error, such as `UNKNOWN_TOPIC_OR_PARTITION`."),
      message: text('The cause.'),
      next: text('What the client should do.'),
    },
    {
      details: listOf(
        object("Only for Connect's calls.", {
          type: text('It is `google.rpc.ErrorInfo`.'),
          value: text('The encoded message in Base64, without padding.'),
        }),
      ),
    },
  ),
  Receipt: object('Where a record was stored.', {
    partition,
    offset: typed(['integer', 'null'])('It is null with `acks=0`, and for most duplicates.'),
    duplicate: boolean('An earlier request with this Idempotency-Key has stored the record.'),
  }),
  Header: object('A header of a record or job.', { key: text('The name.') }, bytes('value', 'The value.')),
  Record: object(
    'A stored record.',
    { partition, offset: integer('The offset in the partition.'), timestampMs: time('the record was made') },
    {
      ...bytes('key', 'The key, or null without one.'),
      ...bytes('value', 'The value, or null for a tombstone.'),
      headers,
      omittedBytes: integer('The size of a record above `max_message_bytes`, which has no content here.'),
    },
  ),
  Records: object('The next records.', { records: listOf(reference('Record')) }),
  Started: object('The read has begun.', {
    positions: listOf(
      object('The start in a partition.', { partition, offset: integer('The first offset.') }),
    ),
  }),
  Gap: object('The read continues at another offset.', {
    partition,
    fromOffset: integer('The offset that would have been next.'),
    toOffset: integer('The offset at which the read continues.'),
    reason: oneOf('Records were deleted before they were read, or after.', 'deleted', 'truncated'),
  }),
  Warning: object('A problem after which the stream continues.', {
    name: text("Kafka's name of the error."),
    message: text('The cause.'),
  }),
  Empty: object('An event without data.', {}),
  AddedJob: object('The outcome of adding a job.', {
    id: text('The given ID, or else one that is derived from the position of the job.'),
    duplicate: boolean('The job was dropped, because its ID is taken.'),
    replaced: boolean('The job has `debounce`, and has replaced an earlier one.'),
  }),
  Job: object(
    'A job. If its queue keeps no finished jobs, a finished one has only what its final event says.',
    {
      id: text('The ID of the job.'),
      state: oneOf(
        'The last three states are final.',
        'waiting',
        'delayed',
        'waiting_children',
        'active',
        'retrying',
        'completed',
        'dead',
        'cancelled',
      ),
      attempts: integer('The number of attempts so far, including a running one.'),
    },
    {
      name: text('The name of the job.'),
      key: text('The key of the job.'),
      addedAtMs: time('the job was added, became due or was resent'),
      dueAtMs: time('its delay or backoff ends'),
      startedAtMs: time('its last finished attempt began'),
      finishedAtMs: time('the job ended'),
      error: text('Why the last attempt has failed.'),
      ...bytes('data', 'The data of the job.'),
      headers,
      omittedBytes: integer('The size of a job above 4 MiB, which has no data and headers here.'),
      ...OF_WORKER,
    },
  ),
  JobEvent: object(
    'An event in the life of a job.',
    {
      type: oneOf(
        'The last three types are final.',
        'progress',
        'log',
        'failed',
        'completed',
        'dead',
        'cancelled',
      ),
      id: text('The ID of the job.'),
      attempt: integer('The number of the attempt.'),
      timeMs: time('the event happened'),
    },
    {
      name: text('The name of the job.'),
      line: text('The text of a `log` event.'),
      reason: text('Why the job is dead or cancelled.'),
      error: text('Why the attempt has failed.'),
      retryAtMs: time('the next attempt is due'),
      ...OF_WORKER,
    },
  ),
};

const json = (description: string, name: string) => ({
  description,
  ...content('application/json', reference(name)),
});

/** `names` has the schema for the data of each event. OpenAPI 3.1 has no field for that. */
function events(names: Readonly<Record<string, string>>) {
  const all = Object.entries({ ...names, end: 'Empty', error: 'Error' });
  const listed = all.map(([event, name]) => `\`${event}\` (${name})`).join(', ');
  return {
    200: {
      description: `Server-sent events, with JSON as their data: ${listed}. A temporary error also has this status.`,
      content: {
        'text/event-stream': {
          schema: { type: 'string' },
          'x-events': Object.fromEntries(all.map(([event, name]) => [event, reference(name)])),
        },
      },
    },
    204: { description: 'The stream has ended before, and nothing follows.' },
    default: errorResponse('The request would fail again.'),
  };
}

const WRITE_ERRORS = {
  '4XX': errorResponse('Nothing was stored. After 429, repeat the request when Retry-After has passed.'),
  '5XX': errorResponse('The outcome is unknown. Repeat the request with the same Idempotency-Key.'),
};
const JOB_EVENTS = events({ started: 'Empty', message: 'JobEvent', gap: 'Empty' });
const RESPONSES: Readonly<Record<string, object>> = {
  writeRecord: { 200: json('The record is stored as `acks` has asked.', 'Receipt'), ...WRITE_ERRORS },
  readRecords: events({
    started: 'Started',
    message: 'Records',
    caught_up: 'Empty',
    gap: 'Gap',
    warning: 'Warning',
  }),
  addJob: { 200: json('The job is stored, or its ID is taken.', 'AddedJob'), ...WRITE_ERRORS },
  getJob: {
    200: json('The job. With `wait`, it has ended.', 'Job'),
    202: json('The job has not ended within `wait`.', 'Job'),
    default: errorResponse('The status is 404 if there is no such job.'),
  },
  watchJob: JOB_EVENTS,
  watchQueue: JOB_EVENTS,
};

const header = (name: string, description: string, schema: Schema = { type: 'string' }) => ({
  name,
  in: 'header',
  description,
  schema,
});

export const PARAMETERS = {
  IdempotencyKey: header(
    'Idempotency-Key',
    'A request that repeats this value of up to 256 bytes within 2 minutes stores nothing twice.',
  ),
  LastEventId: header(
    'Last-Event-ID',
    'The `id` of the last event, to resume on any broker with the same URL.',
  ),
  Timeout: header('Connect-Timeout-Ms', 'The time limit in milliseconds. The default is 30 s, plus `wait`.', {
    type: 'integer',
    minimum: 0,
  }),
};
const HEADERS = { write: ['IdempotencyKey', 'Timeout'], read: ['Timeout'], events: ['LastEventId'] };

function operation({ name, path, kind, doc, parameters }: Route): object {
  const responses = RESPONSES[name];
  if (responses === undefined) throw new Error(`Add the route ${name} to RESPONSES.`);
  return {
    operationId: name,
    tags: ['Short paths'],
    description: doc,
    parameters: [
      ...[...path.matchAll(/\{(\w+)\}/g)].map(([, each]) => ({
        name: each,
        in: 'path',
        required: true,
        schema: { type: 'string' },
      })),
      ...Object.entries(parameters).map(([each, { doc: description, schema, isRepeated }]) => ({
        name: each,
        in: 'query',
        description,
        schema: isRepeated === true ? listOf(schema) : schema,
      })),
      ...HEADERS[kind].map((each) => ({ $ref: `#/components/parameters/${each}` })),
    ],
    ...(kind === 'write' && {
      requestBody: {
        description: 'The bytes to store. They are not parsed, whatever their type.',
        content: { 'application/octet-stream': {}, 'application/json': { schema: {} } },
      },
    }),
    responses,
  };
}

export function shortPaths(): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of ROUTES) (paths[route.path] ??= {})[route.method.toLowerCase()] = operation(route);
  return paths;
}
