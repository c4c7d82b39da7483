// The entry point `@tidemark/client/internal`, for other packages of this repository. It is not published.
export { jobStates } from './admin/job-types.ts';
export type { CallStream, Connection, Transport } from './connection/transport.ts';
export { exchangeOf } from './request/request-headers.ts';
