// The types of a method, its requests and its responses.

/** The part of a generated method definition that a caller needs. */
export interface CallDefinition<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

/** The request and response types of a method, e.g. `ResponseOf<typeof clusterService.GetMetadata>`. */
export type RequestOf<Method> = Method extends { requestSerialize: (request: infer T) => Buffer } ? T : never;
export type ResponseOf<Method> = Method extends { responseDeserialize: (bytes: Buffer) => infer T }
  ? T
  : never;
