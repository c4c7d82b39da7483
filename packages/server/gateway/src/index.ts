export { consumeRecords } from './consume-records.ts';
export type { GatewayContext } from './context.ts';
export { produceRecords } from './produce-records.ts';
export { MEMORY_PER_STREAM_BYTES, streamSlots } from './stream-slots.ts';
