// The AdminService calls that have to contact other brokers. `@tidemark/api` implements the remaining calls.

export { describeTopic } from './describe-topic.ts';
export {
  deleteConsumerGroup,
  describeConsumerGroup,
  listConsumerGroups,
  resetConsumerGroup,
} from './group-calls.ts';
