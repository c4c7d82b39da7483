// The definition of LogService for servers, with faster codecs for performance-critical messages. The wire
// format is the same, but batches are not copied when received or joined when sent.

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { logService } from '../definitions.ts';
import { asSerializer } from '../grpc-internals/copied-message.ts';
import { MAX_CONTENT_REQUEST_BYTES, withDecodeLimits, type DecodeLimits } from './decode-limits.ts';
import { encodeFetchStreamResponse } from './fetch-codec.ts';
import { forwardProduceMethod } from './forward-codec.ts';
import { decodeProduceStreamRequest, encodeProduceStreamResponse } from './produce-codec.ts';
import { checkPartitionCount } from './produce-limits.ts';
import type { RequestSize } from './request-size.ts';
import { encodeShareStreamResponse } from './share-fetch-codec.ts';

type AnyMethod = MethodDefinition<unknown, unknown>;

export function serverLogService(entries?: DecodeLimits['entries']): ServiceDefinition {
  const override = (method: object, codec: object): AnyMethod => ({ ...method, ...codec }) as AnyMethod;
  const service: ServiceDefinition = {
    ...(logService as unknown as ServiceDefinition),
    ProduceStream: override(logService.ProduceStream, {
      requestDeserialize: decodeProduceStreamRequest,
      responseSerialize: asSerializer(encodeProduceStreamResponse),
      checkRequest: (_: Buffer, { entryCount }: RequestSize) => checkPartitionCount(entryCount),
    }),
    ForwardProduce: override(logService.ForwardProduce, forwardProduceMethod),
    ShareStream: override(logService.ShareStream, {
      responseSerialize: asSerializer(encodeShareStreamResponse),
    }),
    FetchStream: override(logService.FetchStream, {
      responseSerialize: asSerializer(encodeFetchStreamResponse),
    }),
  };
  return withDecodeLimits(service, {
    entries,
    recordMethods: ['ProduceStream', 'ForwardProduce'],
    contentMethods: { ShareStream: MAX_CONTENT_REQUEST_BYTES, AddParents: MAX_CONTENT_REQUEST_BYTES },
  });
}
