// Produces with a plain grpc-js client, as applications without the client library do.
import type { Client } from '@grpc/grpc-js';
import { recordService } from '@tidemark/grpc';
import type { ProduceRecordsRequest, RecordReceiptOutput } from '@tidemark/messages';

/** Rejects with the status of the call. */
export function produce(client: Client, request: ProduceRecordsRequest): Promise<RecordReceiptOutput[]> {
  const { path, requestSerialize, responseDeserialize } = recordService.ProduceRecords;
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, response) =>
      error === null ? resolve(response!.receipts) : reject(error),
    );
  });
}
