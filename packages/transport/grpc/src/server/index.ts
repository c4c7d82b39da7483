export { ArrivingGrpcCall, refusalStatus } from './arriving-grpc-call.ts';
export { AdaptedCall, type AdaptedRequest, type RegisteredMethod } from './adapted-call.ts';
export { REFUSALS, CallGate, type ArrivingCall, type CallTurns } from './call-gate.ts';
export {
  chargeCall,
  chargeConnection,
  STATUS_MS,
  streamBytes,
  type CallMemory,
} from './connection-memory.ts';
export * from './http-server.ts';
export { inflateMessage } from './inflate-message.ts';
export * from './call-server.ts';
export * from './cluster-service.ts';
export * from './grpc-status.ts';
export * from './fetch-codec.ts';
export * from './forward-codec.ts';
export * from './grpc-listener.ts';
export * from './health.ts';
export { HeldConnections, type HeldSession } from './held-connections.ts';
export type { CallMetadata, UnaryHandler, UnaryServerCall } from './http2-unary-call.ts';
export * from './listener-memory.ts';
export * from './log-service.ts';
export { decodeProduceStreamRequest, encodeProduceStreamResponse } from './produce-codec.ts';
export * from './peer-service.ts';
export * from './queue-service.ts';
export * from './record-service.ts';
export * from './reflection.ts';
export * from './decode-limits.ts';
export {
  connectionOf,
  directCallOf,
  resetCall,
  type DirectCall,
  type RequestSource,
} from '../grpc-internals/server-call.ts';
export { takeLongRequest, takeRequest } from './single-request.ts';
export * from './share-fetch-codec.ts';
export {
  receivedRecordBytes,
  ATTEMPTS_BYTES,
  ReceivedRecordsWriter,
  type EncodedResponse,
  type IdBytes,
  type RecordAttempts,
  type Trailer,
} from './received-records-codec.ts';
export { nodeEventLoop } from './node-event-loop.ts';
export { encodeInSlices } from './sliced-response.ts';
export { acceptsEncoded } from '../service-codecs.ts';
