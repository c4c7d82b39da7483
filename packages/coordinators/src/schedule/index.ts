export { ScheduleCoordinator, type ScheduleCoordinatorOptions } from './schedule-coordinator.ts';
export { deliveryOutcome } from './delivery-outcome.ts';
export { ScheduleForwarder } from './schedule-forwarder.ts';
export { Schedules } from './schedules.ts';
export type { CallAnswer, CallRequest, ScheduleCall } from './schedule-messages.ts';
export { schedulesTopicSettings } from './schedules-topic.ts';
export { validateRecurring } from './recurring-admission.ts';
