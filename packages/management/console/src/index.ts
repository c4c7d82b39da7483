export type { ConsoleAuthentication } from './console-options.ts';
export { ConsoleServer } from './console-server.ts';
export type { ConsoleApi } from './endpoints/index.ts';
export type { ApiError } from './errors.ts';
export type { Payload, RecordContent } from './payloads/payload.ts';
export type { Credentials, SessionInfo } from './session-schemas.ts';
