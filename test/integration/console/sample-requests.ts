// Derives requests for every endpoint from the OpenAPI document, so that the security tests also cover new
// endpoints.
import type { ConsoleClient } from './console-client.ts';

/** The name of every topic, group or other resource in the requests. */
export const SAMPLE_NAME = 'payroll';

/** Values that a schema does not tell, by `FIELD` or `PATH FIELD`. */
const VALUES: Readonly<Record<string, unknown>> = {
  filter: '',
  setting: 'retention.ms',
  password: 'classified',
  principal: 'User:mallory',
  operation: 'read',
  resourceType: 'topic',
  patternType: 'literal',
  permission: 'allow',
};

interface Schema {
  readonly type?: string;
  readonly const?: unknown;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly pattern?: string;
  readonly minimum?: number;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

interface Operation {
  readonly parameters?: readonly { name: string; required: boolean; schema: Schema }[];
  readonly requestBody?: { content: { 'application/json': { schema: Schema } } };
}

export interface SampleRequest {
  readonly method: 'GET' | 'POST';
  /** With the query. */
  readonly path: string;
  readonly body?: object;
}

/**
 * Returns at least one value. For an object: one with the required fields, and one for each value of each
 * field.
 */
function samplesOf(schema: Schema, path: string, field = ''): readonly unknown[] {
  const given = VALUES[`${path} ${field}`] ?? VALUES[field] ?? schema.const;
  if (given !== undefined) return [given];
  const choices =
    schema.enum ?? (schema.anyOf ?? schema.oneOf)?.flatMap((each) => samplesOf(each, path, field));
  if (choices !== undefined) return choices;
  switch (schema.type ?? 'null') {
    case 'string':
      return [
        [SAMPLE_NAME, '0', 'retention.ms=1', btoa('classified')].find((text) =>
          new RegExp(schema.pattern ?? '').test(text),
        ),
      ];
    case 'integer':
    case 'number':
      return [schema.default ?? Math.max(schema.minimum ?? 1, 0)];
    case 'boolean':
      return [false, true];
    case 'array':
      return samplesOf(schema.items!, path, field).map((item) => [item]);
    case 'object': {
      const fields = Object.entries(schema.properties ?? {}).map(
        ([name, each]) => [name, samplesOf(each, path, name)] as const,
      );
      const required = fields.filter(([name]) => schema.required?.includes(name));
      const least = Object.fromEntries(required.map(([name, values]) => [name, values[0]]));
      const all = [
        least,
        ...fields.flatMap(([name, values]) => values.map((value) => ({ ...least, [name]: value }))),
      ];
      return [...new Map(all.map((each) => [JSON.stringify(each), each])).values()];
    }
    default:
      return [null];
  }
}

function requestsOf(path: string, { parameters = [], requestBody }: Operation): SampleRequest[] {
  if (requestBody !== undefined) {
    const bodies = samplesOf(requestBody.content['application/json'].schema, path) as object[];
    return bodies.map((body) => ({ method: 'POST', path, body }));
  }
  const properties = Object.fromEntries(parameters.map(({ name, schema }) => [name, schema]));
  const required = parameters.filter((each) => each.required).map(({ name }) => name);
  const queries = samplesOf({ type: 'object', properties, required }, path) as Record<string, string>[];
  return queries.map((query) => ({
    method: 'GET',
    path: `${path}?${new URLSearchParams(query).toString()}`,
  }));
}

/** Leaves out `session`. */
export async function sampleRequests(client: ConsoleClient): Promise<readonly SampleRequest[]> {
  const { paths } = JSON.parse((await client.get('openapi.json')).text) as {
    paths: Record<string, Record<string, Operation>>;
  };
  return Object.entries(paths)
    .filter(([path]) => path !== '/session')
    .flatMap(([path, operations]) =>
      Object.values(operations).flatMap((each) => requestsOf(path.slice(1), each)),
    );
}
