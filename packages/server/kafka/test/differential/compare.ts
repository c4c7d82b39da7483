// Compares the responses of Kafka and Tidemark to the same sequence, field by field.

import { isErrorCode } from './normalize.ts';
import { isList, isStruct, type Exchange, type Json, type Struct } from './sequence.ts';

export interface Difference {
  /** The scenario and input of the sequence, and the version of its tested request. */
  readonly scenario: string;
  readonly input: string;
  readonly version: number;
  /** The API of the response and the path in it, such as `Fetch.responses.partitions.errorCode`. */
  readonly field: string;
  readonly kafka: string;
  readonly tidemark: string;
}

/** Fields that identify an element of a list. */
const KEYS =
  /^(name|topic|topicName|topicId|index|partition|partitionIndex|partitionId|groupId|memberId|key|user|transactionalId|producerId|apiKey|feature|resourceType|resourceName|patternType|principal|operation|mechanism|entity|entityType|host|lastOffset|firstOffset|batchIndex|nodeId|replicaId)$/;

/** Lists whose order has a meaning for clients. Kafka fills most others from hash tables. */
const ORDERED =
  /^(CreateAcls\.results|DeleteAcls\.filterResults|DescribeTopicPartitions\.topics(\.partitions)?|LeaveGroup\.members|.*\.(records|acquiredRecords|replicaNodes))$/;

const text = (value: Json | undefined): string =>
  typeof value === 'string' && value !== '' ? value : JSON.stringify(value);

function identityOf(element: Json): string {
  if (!isStruct(element)) return text(element);
  const hasName = Boolean(element['name'] ?? element['topicName']);
  const keys = Object.keys(element).filter((key) => KEYS.test(key) && !(key === 'topicId' && hasName));
  const part = (value: Json): string => (isList(value) ? value.map(text).sort().join() : text(value));
  return keys.map((key) => part(element[key]!)).join(' ');
}

/** An element that only one response has. */
function summaryOf(element: Json): string {
  const error = isStruct(element) ? (element['errorCode'] ?? 'NONE') : 'NONE';
  return error === 'NONE' ? identityOf(element) : `${identityOf(element)} ${text(error)}`;
}

type Report = (field: string, kafka: string, tidemark: string) => void;

function compareLists(
  field: string,
  kafka: readonly Json[],
  tidemark: readonly Json[],
  report: Report,
): void {
  const left = tidemark.map((element) => ({ element, identity: identityOf(element) }));
  for (const element of kafka) {
    const identity = identityOf(element);
    const at = ORDERED.test(field) ? 0 : left.findIndex((each) => each.identity === identity);
    const [other] = at === -1 ? [] : left.splice(at, 1);
    if (other === undefined) report(field, summaryOf(element), 'missing');
    else compareValues(field, element, other.element, report);
  }
  for (const { element } of left) report(field, 'missing', summaryOf(element));
}

/** If the error codes differ, the other fields differ as a consequence, and are not reported. */
function compareStructs(field: string, kafka: Struct, tidemark: Struct, report: Report): void {
  const names = Object.keys(kafka);
  const errors = names.filter((name) => isErrorCode(name) && kafka[name] !== tidemark[name]);
  for (const name of errors.length > 0 ? errors : names) {
    compareValues(`${field}.${name}`, kafka[name], tidemark[name], report);
  }
}

/**
 * A request that has waited for a second in the scheduler reports that as its throttle time. Whether this
 * happens depends on the speed of the machine, and not on the request.
 */
const isSchedulerWait = (field: string, kafka: Json | undefined, tidemark: Json | undefined): boolean =>
  field.endsWith('.throttleTimeMs') && kafka === 0 && typeof tidemark === 'number' && tidemark >= 1_000;

function compareValues(
  field: string,
  kafka: Json | undefined,
  tidemark: Json | undefined,
  report: Report,
): void {
  if (isList(kafka) && isList(tidemark)) compareLists(field, kafka, tidemark, report);
  else if (isStruct(kafka) && isStruct(tidemark)) compareStructs(field, kafka, tidemark, report);
  else if (kafka !== tidemark && !isSchedulerWait(field, kafka, tidemark))
    report(field, brief(kafka), brief(tidemark));
}

/** A whole response is described by its first error. */
function brief(value: Json | undefined): string {
  if (!isStruct(value)) return text(value);
  return /rrorCode":"(?!NONE)(\w+)"/.exec(JSON.stringify(value))?.[1] ?? 'present';
}

export interface Comparison {
  readonly differences: readonly Difference[];
  /** The number of responses that were compared. */
  readonly compared: number;
}

/** Stops after a request that only one broker has rejected, because their states differ from then on. */
export function compareExchanges(kafka: Exchange, tidemark: Exchange): Comparison {
  const { scenario, input, steps, tested } = kafka;
  const { version } = steps[tested]!;
  const differences: Difference[] = [];
  let compared = 0;
  for (const [at, { api }] of steps.entries()) {
    const [expected, actual] = [kafka.responses[at], tidemark.responses[at]];
    compared++;
    if (JSON.stringify(expected) === JSON.stringify(actual)) continue;
    compareValues(api, expected, actual, (field, kafkaValue, tidemarkValue) => {
      differences.push({ scenario, input, version, field, kafka: kafkaValue, tidemark: tidemarkValue });
    });
    const isRejected = (response: Json | undefined): boolean => brief(response) !== 'present';
    if (kafka.phase !== 'world' && isRejected(expected) !== isRejected(actual)) break;
  }
  return { differences, compared };
}

/** One paragraph for each field and pair of values, with the inputs and versions that led to it. */
export function describeDifferences(differences: readonly Difference[]): string[] {
  const groups = new Map<string, Map<string, Set<number>>>();
  for (const { scenario, input, version, field, kafka, tidemark } of differences) {
    const heading = `${field}: Kafka ${kafka}, Tidemark ${tidemark}`;
    const inputs = groups.get(heading) ?? new Map<string, Set<number>>();
    const name = `${scenario} ${input}`;
    groups.set(heading, inputs.set(name, (inputs.get(name) ?? new Set<number>()).add(version)));
  }
  return [...groups]
    .map(([heading, inputs]) => {
      const lines = [...inputs].map(([name, versions]) => `  ${name} (v${[...versions].join(',')})`);
      const more = lines.length > 8 ? [`  and ${lines.length - 8} more inputs`] : [];
      return [heading, ...lines.slice(0, 8), ...more].join('\n');
    })
    .sort();
}
