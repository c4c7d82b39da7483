// Defines an endpoint of the JSON API. Its schemas validate requests, remove undeclared fields from
// responses, and become the OpenAPI document and the types of the pages. Names of resources are never part of
// the path, because proxies decode an escaped "/" in it.

import type { BrokerConfig } from '@tidemark/config';
import type { Clock } from '@tidemark/core';
import type { OperationContext } from '@tidemark/operations';
import type * as z from 'zod';
import type { ConsoleUser } from './console-options.ts';
import type { SchemaRegistry } from './payloads/schema-registry.ts';

/** `signal` is aborted when the browser stops waiting, and at the time limit of a request. */
export interface EndpointContext extends OperationContext {
  readonly user: ConsoleUser;
  /** The user's namespace, if any. Resource names in the API are always fully qualified. */
  readonly namespace: string | undefined;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly schemaRegistry: SchemaRegistry;
}

type DeepReadonly<T> = T extends Error | Uint8Array ? T : { readonly [K in keyof T]: DeepReadonly<T[K]> };

interface Definition<Input extends z.ZodObject, Result> {
  /** One sentence for the OpenAPI document. */
  readonly summary: string;
  readonly input: Input;
  handle(input: z.output<Input>, context: EndpointContext): Promise<Result>;
}

type JsonDefinition<Input extends z.ZodObject, Output extends z.ZodType> = {
  readonly output: Output;
} & Definition<Input, DeepReadonly<z.input<NoInfer<Output>>>>;

interface Audited<Input extends z.ZodObject> {
  /**
   * Returns the input fields to write to the audit log. They must never include passwords or the content of
   * records.
   */
  audit(input: z.output<Input>): object;
}

export interface Download {
  readonly fileName: string;
  readonly bytes: Uint8Array;
}

/**
 * Defines a GET endpoint, which must not change anything. The fields of its input are strings, numbers,
 * booleans or lists of strings.
 */
export const query = <Input extends z.ZodObject, Output extends z.ZodType>(
  definition: JsonDefinition<Input, Output>,
) => ({ kind: 'query', ...definition }) as const;

/** Like `query`, but returns a file. */
export const download = <Input extends z.ZodObject>(definition: Definition<Input, Download>) =>
  ({ kind: 'download', ...definition }) as const;

/**
 * Defines a POST endpoint with a JSON body. Its requests are written to the audit log, and are rejected in
 * read-only mode.
 */
export const action = <Input extends z.ZodObject, Output extends z.ZodType>(
  definition: JsonDefinition<Input, Output> & Audited<Input>,
) => ({ kind: 'action', ...definition }) as const;

export type Endpoint =
  | ({ readonly kind: 'download' } & Definition<z.ZodObject, Download>)
  | ({ readonly kind: 'query'; readonly output: z.ZodType } & Definition<z.ZodObject, unknown>)
  | ({ readonly kind: 'action'; readonly output: z.ZodType } & Definition<z.ZodObject, unknown> &
      Audited<z.ZodObject>);

export const methodOf = ({ kind }: Endpoint): string => (kind === 'action' ? 'POST' : 'GET');
