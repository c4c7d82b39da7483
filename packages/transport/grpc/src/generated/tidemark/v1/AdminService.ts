// Original file: proto/tidemark/v1/admin.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AddPartitionsRequest as _tidemark_v1_AddPartitionsRequest, AddPartitionsRequestOutput as _tidemark_v1_AddPartitionsRequestOutput } from '@tidemark/messages';
import type { AddPartitionsResponse as _tidemark_v1_AddPartitionsResponse, AddPartitionsResponseOutput as _tidemark_v1_AddPartitionsResponseOutput } from '@tidemark/messages';
import type { AlterConfigRequest as _tidemark_v1_AlterConfigRequest, AlterConfigRequestOutput as _tidemark_v1_AlterConfigRequestOutput } from '@tidemark/messages';
import type { AlterConfigResponse as _tidemark_v1_AlterConfigResponse, AlterConfigResponseOutput as _tidemark_v1_AlterConfigResponseOutput } from '@tidemark/messages';
import type { AlterQueueRequest as _tidemark_v1_AlterQueueRequest, AlterQueueRequestOutput as _tidemark_v1_AlterQueueRequestOutput } from '@tidemark/messages';
import type { AlterQueueResponse as _tidemark_v1_AlterQueueResponse, AlterQueueResponseOutput as _tidemark_v1_AlterQueueResponseOutput } from '@tidemark/messages';
import type { CreateTopicRequest as _tidemark_v1_CreateTopicRequest, CreateTopicRequestOutput as _tidemark_v1_CreateTopicRequestOutput } from '@tidemark/messages';
import type { CreateTopicResponse as _tidemark_v1_CreateTopicResponse, CreateTopicResponseOutput as _tidemark_v1_CreateTopicResponseOutput } from '@tidemark/messages';
import type { DeclareQueueRequest as _tidemark_v1_DeclareQueueRequest, DeclareQueueRequestOutput as _tidemark_v1_DeclareQueueRequestOutput } from '@tidemark/messages';
import type { DeclareQueueResponse as _tidemark_v1_DeclareQueueResponse, DeclareQueueResponseOutput as _tidemark_v1_DeclareQueueResponseOutput } from '@tidemark/messages';
import type { DeleteConsumerGroupRequest as _tidemark_v1_DeleteConsumerGroupRequest, DeleteConsumerGroupRequestOutput as _tidemark_v1_DeleteConsumerGroupRequestOutput } from '@tidemark/messages';
import type { DeleteConsumerGroupResponse as _tidemark_v1_DeleteConsumerGroupResponse, DeleteConsumerGroupResponseOutput as _tidemark_v1_DeleteConsumerGroupResponseOutput } from '@tidemark/messages';
import type { DeleteQueueRequest as _tidemark_v1_DeleteQueueRequest, DeleteQueueRequestOutput as _tidemark_v1_DeleteQueueRequestOutput } from '@tidemark/messages';
import type { DeleteQueueResponse as _tidemark_v1_DeleteQueueResponse, DeleteQueueResponseOutput as _tidemark_v1_DeleteQueueResponseOutput } from '@tidemark/messages';
import type { DeleteTopicRequest as _tidemark_v1_DeleteTopicRequest, DeleteTopicRequestOutput as _tidemark_v1_DeleteTopicRequestOutput } from '@tidemark/messages';
import type { DeleteTopicResponse as _tidemark_v1_DeleteTopicResponse, DeleteTopicResponseOutput as _tidemark_v1_DeleteTopicResponseOutput } from '@tidemark/messages';
import type { DescribeConfigRequest as _tidemark_v1_DescribeConfigRequest, DescribeConfigRequestOutput as _tidemark_v1_DescribeConfigRequestOutput } from '@tidemark/messages';
import type { DescribeConfigResponse as _tidemark_v1_DescribeConfigResponse, DescribeConfigResponseOutput as _tidemark_v1_DescribeConfigResponseOutput } from '@tidemark/messages';
import type { DescribeConsumerGroupRequest as _tidemark_v1_DescribeConsumerGroupRequest, DescribeConsumerGroupRequestOutput as _tidemark_v1_DescribeConsumerGroupRequestOutput } from '@tidemark/messages';
import type { DescribeConsumerGroupResponse as _tidemark_v1_DescribeConsumerGroupResponse, DescribeConsumerGroupResponseOutput as _tidemark_v1_DescribeConsumerGroupResponseOutput } from '@tidemark/messages';
import type { DescribeQueueRequest as _tidemark_v1_DescribeQueueRequest, DescribeQueueRequestOutput as _tidemark_v1_DescribeQueueRequestOutput } from '@tidemark/messages';
import type { DescribeQueueResponse as _tidemark_v1_DescribeQueueResponse, DescribeQueueResponseOutput as _tidemark_v1_DescribeQueueResponseOutput } from '@tidemark/messages';
import type { DescribeTopicRequest as _tidemark_v1_DescribeTopicRequest, DescribeTopicRequestOutput as _tidemark_v1_DescribeTopicRequestOutput } from '@tidemark/messages';
import type { DescribeTopicResponse as _tidemark_v1_DescribeTopicResponse, DescribeTopicResponseOutput as _tidemark_v1_DescribeTopicResponseOutput } from '@tidemark/messages';
import type { ListConsumerGroupsRequest as _tidemark_v1_ListConsumerGroupsRequest, ListConsumerGroupsRequestOutput as _tidemark_v1_ListConsumerGroupsRequestOutput } from '@tidemark/messages';
import type { ListConsumerGroupsResponse as _tidemark_v1_ListConsumerGroupsResponse, ListConsumerGroupsResponseOutput as _tidemark_v1_ListConsumerGroupsResponseOutput } from '@tidemark/messages';
import type { ListQueuesRequest as _tidemark_v1_ListQueuesRequest, ListQueuesRequestOutput as _tidemark_v1_ListQueuesRequestOutput } from '@tidemark/messages';
import type { ListQueuesResponse as _tidemark_v1_ListQueuesResponse, ListQueuesResponseOutput as _tidemark_v1_ListQueuesResponseOutput } from '@tidemark/messages';
import type { ListTopicsRequest as _tidemark_v1_ListTopicsRequest, ListTopicsRequestOutput as _tidemark_v1_ListTopicsRequestOutput } from '@tidemark/messages';
import type { ListTopicsResponse as _tidemark_v1_ListTopicsResponse, ListTopicsResponseOutput as _tidemark_v1_ListTopicsResponseOutput } from '@tidemark/messages';
import type { ResetConsumerGroupRequest as _tidemark_v1_ResetConsumerGroupRequest, ResetConsumerGroupRequestOutput as _tidemark_v1_ResetConsumerGroupRequestOutput } from '@tidemark/messages';
import type { ResetConsumerGroupResponse as _tidemark_v1_ResetConsumerGroupResponse, ResetConsumerGroupResponseOutput as _tidemark_v1_ResetConsumerGroupResponseOutput } from '@tidemark/messages';

export interface AdminServiceHandlers extends grpc.UntypedServiceImplementation {
  AddPartitions: grpc.handleUnaryCall<_tidemark_v1_AddPartitionsRequestOutput, _tidemark_v1_AddPartitionsResponse>;
  
  AlterConfig: grpc.handleUnaryCall<_tidemark_v1_AlterConfigRequestOutput, _tidemark_v1_AlterConfigResponse>;
  
  AlterQueue: grpc.handleUnaryCall<_tidemark_v1_AlterQueueRequestOutput, _tidemark_v1_AlterQueueResponse>;
  
  CreateTopic: grpc.handleUnaryCall<_tidemark_v1_CreateTopicRequestOutput, _tidemark_v1_CreateTopicResponse>;
  
  DeclareQueue: grpc.handleUnaryCall<_tidemark_v1_DeclareQueueRequestOutput, _tidemark_v1_DeclareQueueResponse>;
  
  DeleteConsumerGroup: grpc.handleUnaryCall<_tidemark_v1_DeleteConsumerGroupRequestOutput, _tidemark_v1_DeleteConsumerGroupResponse>;
  
  DeleteQueue: grpc.handleUnaryCall<_tidemark_v1_DeleteQueueRequestOutput, _tidemark_v1_DeleteQueueResponse>;
  
  DeleteTopic: grpc.handleUnaryCall<_tidemark_v1_DeleteTopicRequestOutput, _tidemark_v1_DeleteTopicResponse>;
  
  DescribeConfig: grpc.handleUnaryCall<_tidemark_v1_DescribeConfigRequestOutput, _tidemark_v1_DescribeConfigResponse>;
  
  DescribeConsumerGroup: grpc.handleUnaryCall<_tidemark_v1_DescribeConsumerGroupRequestOutput, _tidemark_v1_DescribeConsumerGroupResponse>;
  
  DescribeQueue: grpc.handleUnaryCall<_tidemark_v1_DescribeQueueRequestOutput, _tidemark_v1_DescribeQueueResponse>;
  
  DescribeTopic: grpc.handleUnaryCall<_tidemark_v1_DescribeTopicRequestOutput, _tidemark_v1_DescribeTopicResponse>;
  
  ListConsumerGroups: grpc.handleUnaryCall<_tidemark_v1_ListConsumerGroupsRequestOutput, _tidemark_v1_ListConsumerGroupsResponse>;
  
  ListQueues: grpc.handleUnaryCall<_tidemark_v1_ListQueuesRequestOutput, _tidemark_v1_ListQueuesResponse>;
  
  ListTopics: grpc.handleUnaryCall<_tidemark_v1_ListTopicsRequestOutput, _tidemark_v1_ListTopicsResponse>;
  
  ResetConsumerGroup: grpc.handleUnaryCall<_tidemark_v1_ResetConsumerGroupRequestOutput, _tidemark_v1_ResetConsumerGroupResponse>;
  
}

export interface AdminServiceDefinition extends grpc.ServiceDefinition {
  AddPartitions: MethodDefinition<_tidemark_v1_AddPartitionsRequest, _tidemark_v1_AddPartitionsResponse, _tidemark_v1_AddPartitionsRequestOutput, _tidemark_v1_AddPartitionsResponseOutput>
  AlterConfig: MethodDefinition<_tidemark_v1_AlterConfigRequest, _tidemark_v1_AlterConfigResponse, _tidemark_v1_AlterConfigRequestOutput, _tidemark_v1_AlterConfigResponseOutput>
  AlterQueue: MethodDefinition<_tidemark_v1_AlterQueueRequest, _tidemark_v1_AlterQueueResponse, _tidemark_v1_AlterQueueRequestOutput, _tidemark_v1_AlterQueueResponseOutput>
  CreateTopic: MethodDefinition<_tidemark_v1_CreateTopicRequest, _tidemark_v1_CreateTopicResponse, _tidemark_v1_CreateTopicRequestOutput, _tidemark_v1_CreateTopicResponseOutput>
  DeclareQueue: MethodDefinition<_tidemark_v1_DeclareQueueRequest, _tidemark_v1_DeclareQueueResponse, _tidemark_v1_DeclareQueueRequestOutput, _tidemark_v1_DeclareQueueResponseOutput>
  DeleteConsumerGroup: MethodDefinition<_tidemark_v1_DeleteConsumerGroupRequest, _tidemark_v1_DeleteConsumerGroupResponse, _tidemark_v1_DeleteConsumerGroupRequestOutput, _tidemark_v1_DeleteConsumerGroupResponseOutput>
  DeleteQueue: MethodDefinition<_tidemark_v1_DeleteQueueRequest, _tidemark_v1_DeleteQueueResponse, _tidemark_v1_DeleteQueueRequestOutput, _tidemark_v1_DeleteQueueResponseOutput>
  DeleteTopic: MethodDefinition<_tidemark_v1_DeleteTopicRequest, _tidemark_v1_DeleteTopicResponse, _tidemark_v1_DeleteTopicRequestOutput, _tidemark_v1_DeleteTopicResponseOutput>
  DescribeConfig: MethodDefinition<_tidemark_v1_DescribeConfigRequest, _tidemark_v1_DescribeConfigResponse, _tidemark_v1_DescribeConfigRequestOutput, _tidemark_v1_DescribeConfigResponseOutput>
  DescribeConsumerGroup: MethodDefinition<_tidemark_v1_DescribeConsumerGroupRequest, _tidemark_v1_DescribeConsumerGroupResponse, _tidemark_v1_DescribeConsumerGroupRequestOutput, _tidemark_v1_DescribeConsumerGroupResponseOutput>
  DescribeQueue: MethodDefinition<_tidemark_v1_DescribeQueueRequest, _tidemark_v1_DescribeQueueResponse, _tidemark_v1_DescribeQueueRequestOutput, _tidemark_v1_DescribeQueueResponseOutput>
  DescribeTopic: MethodDefinition<_tidemark_v1_DescribeTopicRequest, _tidemark_v1_DescribeTopicResponse, _tidemark_v1_DescribeTopicRequestOutput, _tidemark_v1_DescribeTopicResponseOutput>
  ListConsumerGroups: MethodDefinition<_tidemark_v1_ListConsumerGroupsRequest, _tidemark_v1_ListConsumerGroupsResponse, _tidemark_v1_ListConsumerGroupsRequestOutput, _tidemark_v1_ListConsumerGroupsResponseOutput>
  ListQueues: MethodDefinition<_tidemark_v1_ListQueuesRequest, _tidemark_v1_ListQueuesResponse, _tidemark_v1_ListQueuesRequestOutput, _tidemark_v1_ListQueuesResponseOutput>
  ListTopics: MethodDefinition<_tidemark_v1_ListTopicsRequest, _tidemark_v1_ListTopicsResponse, _tidemark_v1_ListTopicsRequestOutput, _tidemark_v1_ListTopicsResponseOutput>
  ResetConsumerGroup: MethodDefinition<_tidemark_v1_ResetConsumerGroupRequest, _tidemark_v1_ResetConsumerGroupResponse, _tidemark_v1_ResetConsumerGroupRequestOutput, _tidemark_v1_ResetConsumerGroupResponseOutput>
}
