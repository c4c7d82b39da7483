export * as kafkaApis from './generated/apis.ts';
export type { ByteStream, OutgoingMessage } from './server/byte-stream.ts';
export { FrameDecoder } from './server/frame-decoder.ts';
export { KafkaServer, type KafkaService } from './server/kafka-server.ts';
export { FetchSessionCache } from './server/fetch-session-cache.ts';
export { KafkaListener } from './server/listener.ts';
export type { SaslExchange, SaslLogin, SaslMechanisms } from './server/sasl.ts';
export type { Api, ResponseOf } from './wire/api.ts';
export { decodeResponse, encodeRequest } from './wire/client-codec.ts';
