// The JSON for records and jobs on the short paths. Contract: no byte is changed or lost, and the JSON is on
// one line.

import { isUtf8 } from 'node:buffer';
import type {
  HeaderOutput,
  JobInfoOutput,
  QueueJobEventOutput,
  ReceivedRecordOutput,
} from '@tidemark/messages';

/** JSON would take six bytes for each of these characters. */
// oxlint-disable-next-line no-control-regex -- The pattern is meant to find control characters.
const CONTROL = /[\0-\x08\v\f\x0e-\x1f]/;

const asBuffer = ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, length);

/** Sets `name` to the text of the bytes or to null, or else sets `name` + `Base64`. */
function putBytes(target: Record<string, unknown>, name: string, bytes: Uint8Array | undefined): void {
  const text = bytes === undefined ? null : isUtf8(bytes) ? asBuffer(bytes).toString() : undefined;
  if (text === null || (text !== undefined && !CONTROL.test(text))) target[name] = text;
  else target[`${name}Base64`] = asBuffer(bytes!).toString('base64');
}

function headerForm({ key, value }: HeaderOutput): object {
  const form = { key };
  putBytes(form, 'value', value);
  return form;
}

function recordForm(record: ReceivedRecordOutput): object {
  const { partition, offset, timestampMs, omittedBytes } = record;
  // A null value would pass for a tombstone.
  if (omittedBytes > 0) return { partition, offset, timestampMs, omittedBytes };
  const form: Record<string, unknown> = { partition, offset, timestampMs };
  putBytes(form, 'key', record.key);
  putBytes(form, 'value', record.value);
  form['headers'] = record.headers.map(headerForm);
  return form;
}

export const recordsJson = (records: readonly ReceivedRecordOutput[]): string =>
  JSON.stringify({ records: records.map(recordForm) });

/** Returns a worker's JSON on one line. It is not written anew, because that would round large integers. */
function embeddable(bytes: Uint8Array): string | undefined {
  if (!isUtf8(bytes)) return undefined;
  const text = asBuffer(bytes).toString();
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  // Valid JSON has line breaks only between its tokens.
  return text.replaceAll(/[\r\n]/g, ' ');
}

/** Returns the JSON of `form` with a job's result and progress. Bytes that are not JSON are in Base64. */
function withWorkerJson(form: object, source: Pick<JobInfoOutput, 'progress' | 'result'>): string {
  let json = JSON.stringify(form).slice(0, -1);
  for (const name of ['result', 'progress'] as const) {
    const bytes = source[name];
    if (bytes.length === 0) continue;
    const embedded = embeddable(bytes);
    json +=
      embedded === undefined
        ? `,"${name}Base64":"${asBuffer(bytes).toString('base64')}"`
        : `,"${name}":${embedded}`;
  }
  return `${json}}`;
}

const stateOf = ({ state }: JobInfoOutput): string => state.replace('QUEUE_JOB_STATE_', '').toLowerCase();
const typeOf = ({ type }: QueueJobEventOutput): string =>
  type.replace('QUEUE_JOB_EVENT_TYPE_', '').toLowerCase();

export function jobJson(job: JobInfoOutput): string {
  const { id, attempts, addedAtMs, dueAtMs, startedAtMs, finishedAtMs, omittedBytes } = job;
  const form: Record<string, unknown> = {
    id,
    state: stateOf(job),
    name: job.name || undefined,
    key: job.key || undefined,
    attempts,
    addedAtMs,
    dueAtMs,
    startedAtMs,
    finishedAtMs,
    error: job.lastError || undefined,
    omittedBytes: omittedBytes || undefined,
  };
  if (omittedBytes === 0) {
    putBytes(form, 'data', job.data);
    // Tidemark's own headers repeat the options of the job.
    form['headers'] = job.headers.filter(({ key }) => !key.startsWith('tidemark.')).map(headerForm);
  }
  return withWorkerJson(form, job);
}

/** Returns what the final event says about a job that its queue has not kept. */
export function endedJobJson(event: QueueJobEventOutput): string {
  const { id, name, attempt: attempts, timeMs: finishedAtMs, error } = event;
  const form = { id, state: typeOf(event), name: name || undefined, attempts, finishedAtMs };
  return withWorkerJson({ ...form, error: error || undefined }, event);
}

export function jobEventJson(event: QueueJobEventOutput): string {
  const { id, attempt, timeMs, failure } = event;
  const type = typeOf(event);
  const form = {
    type,
    id,
    name: event.name || undefined,
    attempt,
    timeMs,
    line: type === 'log' ? event.line : undefined,
    reason: event.reason || undefined,
    error: failure?.error ?? (event.error || undefined),
    retryAtMs: failure?.retryAtMs,
  };
  return withWorkerJson(form, event);
}
