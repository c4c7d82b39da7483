// The definition of LogService for servers, with faster codecs for performance-critical messages. The wire
// format is the same, but batches are not copied when received or joined when sent.

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { logService } from '../definitions.ts';
import { asSerializer } from '../grpc-internals/copied-message.ts';
import { withDecodeLimits, type DecodeLimits } from './decode-limits.ts';
import { encodeFetchResponse, encodeFetchStreamResponse } from './fetch-codec.ts';
import { forwardProduceMethod } from './forward-codec.ts';
import {
  decodeProduceRequest,
  decodeProduceStreamRequest,
  encodeProduceResponse,
  encodeProduceStreamResponse,
} from './produce-codec.ts';
import { encodeShareFetchResponse, encodeShareStreamResponse } from './share-fetch-codec.ts';

type AnyMethod = MethodDefinition<unknown, unknown>;

export function serverLogService(entries?: DecodeLimits['entries']): ServiceDefinition {
  const override = (method: object, codec: object): AnyMethod => ({ ...method, ...codec }) as AnyMethod;
  const service: ServiceDefinition = {
    ...(logService as unknown as ServiceDefinition),
    Produce: override(logService.Produce, {
      requestDeserialize: decodeProduceRequest,
      responseSerialize: asSerializer(encodeProduceResponse),
    }),
    ProduceStream: override(logService.ProduceStream, {
      requestDeserialize: decodeProduceStreamRequest,
      responseSerialize: asSerializer(encodeProduceStreamResponse),
    }),
    ForwardProduce: override(logService.ForwardProduce, forwardProduceMethod),
    Fetch: override(logService.Fetch, { responseSerialize: asSerializer(encodeFetchResponse) }),
    ShareFetch: override(logService.ShareFetch, {
      responseSerialize: asSerializer(encodeShareFetchResponse),
    }),
    ShareStream: override(logService.ShareStream, {
      responseSerialize: asSerializer(encodeShareStreamResponse),
    }),
    FetchStream: override(logService.FetchStream, {
      responseSerialize: asSerializer(encodeFetchStreamResponse),
    }),
  };
  return withDecodeLimits(service, {
    entries,
    recordMethods: ['Produce', 'ProduceStream', 'ForwardProduce'],
    contentMethods: ['ShareStream', 'ShareAcknowledge', 'AddParents'],
  });
}
