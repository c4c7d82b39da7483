export type { SourcePosition } from './destination.ts';
export { checkOwner, type ScheduleChangeRequester } from './ownership.ts';
export type { ScheduleSettings } from './schedule-decision.ts';
export { decodeScheduleRecord, encodeScheduleRecord, type ScheduleRecord } from './schedule-record.ts';
export type * from './schedule-request.ts';
export {
  ScheduleShard,
  type ScheduledDelivery,
  type ScheduleOutput,
  type ScheduleShardTypes,
} from './schedule-shard.ts';
export type { WaitingRecord } from './waiting-records.ts';
export { CronSchedule } from './cron-schedule.ts';
export type { RecurringPause, RecurringRecord } from './recurring-records.ts';
export {
  decodePayload,
  checkScheduledSize,
  deliveryBatch,
  encodePayload,
  stageScheduledRecords,
  MAX_SCHEDULED_BYTES,
  readStagedRecords,
  type Forwarding,
  type RequestedRecord,
} from './staged-records.ts';
export { firstDue } from './first-due.ts';
export { SCHEDULED_RECORD_BYTES } from './destination.ts';
