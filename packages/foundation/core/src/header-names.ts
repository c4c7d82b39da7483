// Record headers that brokers interpret.

/** When a record expires, in ms since the Unix epoch as decimal text. Other values have no effect. */
export const EXPIRATION_HEADER = 'tidemark.expire.at';
