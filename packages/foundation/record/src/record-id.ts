// The ID with which a producer can send a record again without storing it twice.

/** The leader drops a record if it has stored one with the same key and ID within `record.id.window.ms`. */
export const RECORD_ID_HEADER = 'tidemark.record.id';
