// The calls of the public AdminService that need other brokers. The others are in `@tidemark/api`.

export { describeTopic } from './describe-topic.ts';
export {
  deleteConsumerGroup,
  describeConsumerGroup,
  listConsumerGroups,
  resetConsumerGroup,
} from './group-calls.ts';
