// One API of the Kafka protocol: its key, the versions that this broker offers, and the schemas of request
// and response.

import {
  kafkaTypes,
  MessageSchema,
  type DecodedFields,
  type EncodableFields,
  type AnyFields,
} from '@tidemark/codec';

const { struct } = kafkaTypes;

export interface Api<Request, Response> {
  readonly key: number;
  /** Kafka's name, such as `DeleteRecords`. */
  readonly name: string;
  /** The first and the last version that this broker offers. */
  readonly versions: readonly [number, number];
  /** The first version with tagged fields. Its messages also have newer headers. */
  readonly flexibleSince: number;
  readonly request: MessageSchema<Request, unknown>;
  readonly response: MessageSchema<unknown, Response>;
  /** Only for type inference. */
  readonly types?: { readonly request: Request; readonly response: Response };
}

/** Declares an API. */
export function defineApi<Q extends AnyFields, R extends AnyFields>(declared: {
  readonly key: number;
  readonly name: string;
  readonly versions: readonly [number, number];
  readonly flexibleSince: number;
  readonly request: Q;
  readonly response: R;
}): Api<DecodedFields<Q>, EncodableFields<R>> {
  const { flexibleSince } = declared;
  return {
    ...declared,
    request: new MessageSchema(struct(declared.request), flexibleSince) as MessageSchema<
      DecodedFields<Q>,
      unknown
    >,
    response: new MessageSchema(struct(declared.response), flexibleSince),
  };
}

type Typed<Request, Response> = {
  readonly types?: { readonly request: Request; readonly response: Response };
};
export type RequestOf<A> = A extends Typed<infer Request, unknown> ? Request : never;
export type ResponseOf<A> = A extends Typed<unknown, infer Response> ? Response : never;
