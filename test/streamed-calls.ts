// Single requests of the kinds that brokers accept only on streams. Each definition opens a stream for one
// request, so that a test can use it like a unary call.

import type { Client, Metadata } from '@grpc/grpc-js';
import { nodeCodecs } from '@tidemark/compression';
import { groupService, logService, type CallDefinition } from '@tidemark/grpc';
import type {
  FetchPartitionResultOutput,
  FetchRequest,
  ProduceRequest,
  ShareAcknowledgeRequest,
  ShareFetchRequest,
  ShareGroupHeartbeatRequest,
} from '@tidemark/messages';
import { RecordCursor } from '@tidemark/record';

function single<Request, Response, Message, Answer>(
  stream: CallDefinition<Message, Answer>,
  wrap: (request: Request) => NoInfer<Message>,
  unwrap: (answer: NoInfer<Answer>) => Response,
): CallDefinition<Request, Response> {
  return {
    path: stream.path,
    requestSerialize: (request) => stream.requestSerialize(wrap(request)),
    responseDeserialize: (bytes) => unwrap(stream.responseDeserialize(bytes)),
  };
}

export const streamed = {
  /** With ACKS_NONE, there is no response. */
  Produce: single(
    logService.ProduceStream,
    (request: ProduceRequest) => ({ request }),
    ({ response }) => response!,
  ),
  /**
   * The first push, which waits for records or an error. Unlike the other streams, this one stays open, so it
   * needs `firstResponse`.
   */
  Fetch: single(
    logService.FetchStream,
    ({ partitions = [], ...rest }: FetchRequest) => ({ ...rest, add: partitions, creditBytes: 2 ** 31 }),
    (push) => push,
  ),
  ShareFetch: single(
    logService.ShareStream,
    (fetch: ShareFetchRequest) => ({ calls: [{ fetch }] }),
    ({ results }) => results[0]!.fetch!,
  ),
  ShareAcknowledge: single(
    logService.ShareStream,
    (acknowledge: ShareAcknowledgeRequest) => ({ calls: [{ acknowledge }] }),
    ({ results }) => results[0]!.acknowledge!,
  ),
  ShareGroupHeartbeat: single(
    groupService.ShareGroupHeartbeatStream,
    (request: ShareGroupHeartbeatRequest) => ({ heartbeats: [{ request }] }),
    ({ results }) => results[0]!.response!,
  ),
};

/** Sends one request, and returns the first response. Rejects with the status of a call that fails before. */
export function firstResponse<Request, Response>(
  client: Client,
  { path, requestSerialize, responseDeserialize }: CallDefinition<Request, Response>,
  request: Request,
  metadata?: Metadata,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const call = metadata
      ? client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request, metadata)
      : client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
    call.on('error', reject);
    call.on('end', () => reject(new Error(`${path} has ended without a response`)));
    call.on('data', (response: Response) => {
      resolve(response);
      if (path === logService.FetchStream.path) call.cancel();
    });
  });
}

/** Decodes the records of a fetched partition. */
export function recordsOf({ batches }: Pick<FetchPartitionResultOutput, 'batches'>) {
  const cursor = new RecordCursor({ codecs: nodeCodecs() });
  cursor.load(batches);
  const records = [];
  while (cursor.next()) {
    const { offset, timestampMs } = cursor;
    records.push({
      offset,
      timestampMs,
      key: cursor.key(),
      value: cursor.value(),
      headers: cursor.headers(),
    });
  }
  return records;
}
