export * from './definitions.ts';
export * from './client/index.ts';
export { errorDetails } from './error-info.ts';
export { copied } from './message-frame.ts';
export * from './server/index.ts';
export type { ServerReflectionResponseOutput } from './generated/grpc/reflection/v1/ServerReflectionResponse.ts';
export type { ServerReflectionRequest } from './generated/grpc/reflection/v1/ServerReflectionRequest.ts';
export { isPublicPath, type MessageShape, type MethodSchema } from './service-codecs.ts';
