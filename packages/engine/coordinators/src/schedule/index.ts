export { ScheduleCoordinator, scheduleKey, type ScheduleCoordinatorOptions } from './schedule-coordinator.ts';
export { deliveryOutcome } from './delivery-outcome.ts';
export { ScheduleForwarder } from './schedule-forwarder.ts';
export { ScheduleClient } from './schedule-client.ts';
export type { ScheduleCallResponse, ScheduleCallRequest, ScheduleCall } from './schedule-messages.ts';
export { schedulesTopicSettings } from './schedules-topic.ts';
export { validateRecurring } from './recurring-admission.ts';
