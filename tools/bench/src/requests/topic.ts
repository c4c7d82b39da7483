// What the benchmark of requests and its workers share.
export const TOPIC = 'requests';

/** `group`: a consumer group. `queue`: a share group. */
export type WorkerKind = 'group' | 'queue';
