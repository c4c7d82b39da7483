export type { SourcePosition } from './destination.ts';
export { checkOwner, type Requester } from './ownership.ts';
export type { ScheduleSettings } from './schedule-decision.ts';
export { decodeScheduleRecord, encodeScheduleRecord, type ScheduleRecord } from './schedule-record.ts';
export type * from './schedule-request.ts';
export {
  ScheduleShard,
  type Delivery,
  type ScheduleEvents,
  type ScheduleOutput,
  type ScheduleTypes,
} from './schedule-shard.ts';
export type { WaitingRecord } from './waiting-records.ts';
export { CronSchedule, type ParsedCron } from './cron-schedule.ts';
export { isUnixCron } from './unix-cron.ts';
export type { Pause, RecurringRecord } from './recurring-records.ts';
export {
  decodePayload,
  checkScheduledSize,
  deliveryBatch,
  encodePayload,
  hideScheduled,
  MAX_SCHEDULED_BYTES,
  readHidden,
  type RequestedRecord,
} from './hidden-records.ts';
