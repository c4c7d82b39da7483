// Original file: proto/tidemark/v1/group.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AlterBindingsRequest as _tidemark_v1_AlterBindingsRequest, AlterBindingsRequestOutput as _tidemark_v1_AlterBindingsRequestOutput } from '@tidemark/messages';
import type { AlterBindingsResponse as _tidemark_v1_AlterBindingsResponse, AlterBindingsResponseOutput as _tidemark_v1_AlterBindingsResponseOutput } from '@tidemark/messages';
import type { AlterShareGroupOffsetsRequest as _tidemark_v1_AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestOutput as _tidemark_v1_AlterShareGroupOffsetsRequestOutput } from '@tidemark/messages';
import type { AlterShareGroupOffsetsResponse as _tidemark_v1_AlterShareGroupOffsetsResponse, AlterShareGroupOffsetsResponseOutput as _tidemark_v1_AlterShareGroupOffsetsResponseOutput } from '@tidemark/messages';
import type { CommitOffsetsRequest as _tidemark_v1_CommitOffsetsRequest, CommitOffsetsRequestOutput as _tidemark_v1_CommitOffsetsRequestOutput } from '@tidemark/messages';
import type { CommitOffsetsResponse as _tidemark_v1_CommitOffsetsResponse, CommitOffsetsResponseOutput as _tidemark_v1_CommitOffsetsResponseOutput } from '@tidemark/messages';
import type { ConsumerGroupHeartbeatRequest as _tidemark_v1_ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatRequestOutput as _tidemark_v1_ConsumerGroupHeartbeatRequestOutput } from '@tidemark/messages';
import type { ConsumerGroupHeartbeatResponse as _tidemark_v1_ConsumerGroupHeartbeatResponse, ConsumerGroupHeartbeatResponseOutput as _tidemark_v1_ConsumerGroupHeartbeatResponseOutput } from '@tidemark/messages';
import type { DeleteGroupsRequest as _tidemark_v1_DeleteGroupsRequest, DeleteGroupsRequestOutput as _tidemark_v1_DeleteGroupsRequestOutput } from '@tidemark/messages';
import type { DeleteGroupsResponse as _tidemark_v1_DeleteGroupsResponse, DeleteGroupsResponseOutput as _tidemark_v1_DeleteGroupsResponseOutput } from '@tidemark/messages';
import type { DeleteOffsetsRequest as _tidemark_v1_DeleteOffsetsRequest, DeleteOffsetsRequestOutput as _tidemark_v1_DeleteOffsetsRequestOutput } from '@tidemark/messages';
import type { DeleteOffsetsResponse as _tidemark_v1_DeleteOffsetsResponse, DeleteOffsetsResponseOutput as _tidemark_v1_DeleteOffsetsResponseOutput } from '@tidemark/messages';
import type { DeleteShareGroupOffsetsRequest as _tidemark_v1_DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestOutput as _tidemark_v1_DeleteShareGroupOffsetsRequestOutput } from '@tidemark/messages';
import type { DeleteShareGroupOffsetsResponse as _tidemark_v1_DeleteShareGroupOffsetsResponse, DeleteShareGroupOffsetsResponseOutput as _tidemark_v1_DeleteShareGroupOffsetsResponseOutput } from '@tidemark/messages';
import type { DescribeBindingsRequest as _tidemark_v1_DescribeBindingsRequest, DescribeBindingsRequestOutput as _tidemark_v1_DescribeBindingsRequestOutput } from '@tidemark/messages';
import type { DescribeBindingsResponse as _tidemark_v1_DescribeBindingsResponse, DescribeBindingsResponseOutput as _tidemark_v1_DescribeBindingsResponseOutput } from '@tidemark/messages';
import type { DescribeGroupsRequest as _tidemark_v1_DescribeGroupsRequest, DescribeGroupsRequestOutput as _tidemark_v1_DescribeGroupsRequestOutput } from '@tidemark/messages';
import type { DescribeGroupsResponse as _tidemark_v1_DescribeGroupsResponse, DescribeGroupsResponseOutput as _tidemark_v1_DescribeGroupsResponseOutput } from '@tidemark/messages';
import type { DescribeShareGroupOffsetsRequest as _tidemark_v1_DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestOutput as _tidemark_v1_DescribeShareGroupOffsetsRequestOutput } from '@tidemark/messages';
import type { DescribeShareGroupOffsetsResponse as _tidemark_v1_DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponseOutput as _tidemark_v1_DescribeShareGroupOffsetsResponseOutput } from '@tidemark/messages';
import type { FetchOffsetsRequest as _tidemark_v1_FetchOffsetsRequest, FetchOffsetsRequestOutput as _tidemark_v1_FetchOffsetsRequestOutput } from '@tidemark/messages';
import type { FetchOffsetsResponse as _tidemark_v1_FetchOffsetsResponse, FetchOffsetsResponseOutput as _tidemark_v1_FetchOffsetsResponseOutput } from '@tidemark/messages';
import type { FindCoordinatorRequest as _tidemark_v1_FindCoordinatorRequest, FindCoordinatorRequestOutput as _tidemark_v1_FindCoordinatorRequestOutput } from '@tidemark/messages';
import type { FindCoordinatorResponse as _tidemark_v1_FindCoordinatorResponse, FindCoordinatorResponseOutput as _tidemark_v1_FindCoordinatorResponseOutput } from '@tidemark/messages';
import type { HeartbeatRequest as _tidemark_v1_HeartbeatRequest, HeartbeatRequestOutput as _tidemark_v1_HeartbeatRequestOutput } from '@tidemark/messages';
import type { HeartbeatResponse as _tidemark_v1_HeartbeatResponse, HeartbeatResponseOutput as _tidemark_v1_HeartbeatResponseOutput } from '@tidemark/messages';
import type { JoinGroupRequest as _tidemark_v1_JoinGroupRequest, JoinGroupRequestOutput as _tidemark_v1_JoinGroupRequestOutput } from '@tidemark/messages';
import type { JoinGroupResponse as _tidemark_v1_JoinGroupResponse, JoinGroupResponseOutput as _tidemark_v1_JoinGroupResponseOutput } from '@tidemark/messages';
import type { LeaveGroupRequest as _tidemark_v1_LeaveGroupRequest, LeaveGroupRequestOutput as _tidemark_v1_LeaveGroupRequestOutput } from '@tidemark/messages';
import type { LeaveGroupResponse as _tidemark_v1_LeaveGroupResponse, LeaveGroupResponseOutput as _tidemark_v1_LeaveGroupResponseOutput } from '@tidemark/messages';
import type { ListGroupsRequest as _tidemark_v1_ListGroupsRequest, ListGroupsRequestOutput as _tidemark_v1_ListGroupsRequestOutput } from '@tidemark/messages';
import type { ListGroupsResponse as _tidemark_v1_ListGroupsResponse, ListGroupsResponseOutput as _tidemark_v1_ListGroupsResponseOutput } from '@tidemark/messages';
import type { ListTopicGroupsRequest as _tidemark_v1_ListTopicGroupsRequest, ListTopicGroupsRequestOutput as _tidemark_v1_ListTopicGroupsRequestOutput } from '@tidemark/messages';
import type { ListTopicGroupsResponse as _tidemark_v1_ListTopicGroupsResponse, ListTopicGroupsResponseOutput as _tidemark_v1_ListTopicGroupsResponseOutput } from '@tidemark/messages';
import type { RefreshOffsetsRequest as _tidemark_v1_RefreshOffsetsRequest, RefreshOffsetsRequestOutput as _tidemark_v1_RefreshOffsetsRequestOutput } from '@tidemark/messages';
import type { RefreshOffsetsResponse as _tidemark_v1_RefreshOffsetsResponse, RefreshOffsetsResponseOutput as _tidemark_v1_RefreshOffsetsResponseOutput } from '@tidemark/messages';
import type { SeekGroupRequest as _tidemark_v1_SeekGroupRequest, SeekGroupRequestOutput as _tidemark_v1_SeekGroupRequestOutput } from '@tidemark/messages';
import type { SeekGroupResponse as _tidemark_v1_SeekGroupResponse, SeekGroupResponseOutput as _tidemark_v1_SeekGroupResponseOutput } from '@tidemark/messages';
import type { ShareGroupHeartbeatRequest as _tidemark_v1_ShareGroupHeartbeatRequest, ShareGroupHeartbeatRequestOutput as _tidemark_v1_ShareGroupHeartbeatRequestOutput } from '@tidemark/messages';
import type { ShareGroupHeartbeatResponse as _tidemark_v1_ShareGroupHeartbeatResponse, ShareGroupHeartbeatResponseOutput as _tidemark_v1_ShareGroupHeartbeatResponseOutput } from '@tidemark/messages';
import type { SyncGroupRequest as _tidemark_v1_SyncGroupRequest, SyncGroupRequestOutput as _tidemark_v1_SyncGroupRequestOutput } from '@tidemark/messages';
import type { SyncGroupResponse as _tidemark_v1_SyncGroupResponse, SyncGroupResponseOutput as _tidemark_v1_SyncGroupResponseOutput } from '@tidemark/messages';

export interface GroupServiceHandlers extends grpc.UntypedServiceImplementation {
  AlterBindings: grpc.handleUnaryCall<_tidemark_v1_AlterBindingsRequestOutput, _tidemark_v1_AlterBindingsResponse>;
  
  AlterShareGroupOffsets: grpc.handleUnaryCall<_tidemark_v1_AlterShareGroupOffsetsRequestOutput, _tidemark_v1_AlterShareGroupOffsetsResponse>;
  
  CommitOffsets: grpc.handleUnaryCall<_tidemark_v1_CommitOffsetsRequestOutput, _tidemark_v1_CommitOffsetsResponse>;
  
  ConsumerGroupHeartbeat: grpc.handleUnaryCall<_tidemark_v1_ConsumerGroupHeartbeatRequestOutput, _tidemark_v1_ConsumerGroupHeartbeatResponse>;
  
  DeleteGroups: grpc.handleUnaryCall<_tidemark_v1_DeleteGroupsRequestOutput, _tidemark_v1_DeleteGroupsResponse>;
  
  DeleteOffsets: grpc.handleUnaryCall<_tidemark_v1_DeleteOffsetsRequestOutput, _tidemark_v1_DeleteOffsetsResponse>;
  
  DeleteShareGroupOffsets: grpc.handleUnaryCall<_tidemark_v1_DeleteShareGroupOffsetsRequestOutput, _tidemark_v1_DeleteShareGroupOffsetsResponse>;
  
  DescribeBindings: grpc.handleUnaryCall<_tidemark_v1_DescribeBindingsRequestOutput, _tidemark_v1_DescribeBindingsResponse>;
  
  DescribeGroups: grpc.handleUnaryCall<_tidemark_v1_DescribeGroupsRequestOutput, _tidemark_v1_DescribeGroupsResponse>;
  
  DescribeShareGroupOffsets: grpc.handleUnaryCall<_tidemark_v1_DescribeShareGroupOffsetsRequestOutput, _tidemark_v1_DescribeShareGroupOffsetsResponse>;
  
  FetchOffsets: grpc.handleUnaryCall<_tidemark_v1_FetchOffsetsRequestOutput, _tidemark_v1_FetchOffsetsResponse>;
  
  FindCoordinator: grpc.handleUnaryCall<_tidemark_v1_FindCoordinatorRequestOutput, _tidemark_v1_FindCoordinatorResponse>;
  
  Heartbeat: grpc.handleUnaryCall<_tidemark_v1_HeartbeatRequestOutput, _tidemark_v1_HeartbeatResponse>;
  
  JoinGroup: grpc.handleUnaryCall<_tidemark_v1_JoinGroupRequestOutput, _tidemark_v1_JoinGroupResponse>;
  
  LeaveGroup: grpc.handleUnaryCall<_tidemark_v1_LeaveGroupRequestOutput, _tidemark_v1_LeaveGroupResponse>;
  
  ListGroups: grpc.handleUnaryCall<_tidemark_v1_ListGroupsRequestOutput, _tidemark_v1_ListGroupsResponse>;
  
  ListTopicGroups: grpc.handleUnaryCall<_tidemark_v1_ListTopicGroupsRequestOutput, _tidemark_v1_ListTopicGroupsResponse>;
  
  RefreshOffsets: grpc.handleUnaryCall<_tidemark_v1_RefreshOffsetsRequestOutput, _tidemark_v1_RefreshOffsetsResponse>;
  
  SeekGroup: grpc.handleUnaryCall<_tidemark_v1_SeekGroupRequestOutput, _tidemark_v1_SeekGroupResponse>;
  
  ShareGroupHeartbeat: grpc.handleUnaryCall<_tidemark_v1_ShareGroupHeartbeatRequestOutput, _tidemark_v1_ShareGroupHeartbeatResponse>;
  
  SyncGroup: grpc.handleUnaryCall<_tidemark_v1_SyncGroupRequestOutput, _tidemark_v1_SyncGroupResponse>;
  
}

export interface GroupServiceDefinition extends grpc.ServiceDefinition {
  AlterBindings: MethodDefinition<_tidemark_v1_AlterBindingsRequest, _tidemark_v1_AlterBindingsResponse, _tidemark_v1_AlterBindingsRequestOutput, _tidemark_v1_AlterBindingsResponseOutput>
  AlterShareGroupOffsets: MethodDefinition<_tidemark_v1_AlterShareGroupOffsetsRequest, _tidemark_v1_AlterShareGroupOffsetsResponse, _tidemark_v1_AlterShareGroupOffsetsRequestOutput, _tidemark_v1_AlterShareGroupOffsetsResponseOutput>
  CommitOffsets: MethodDefinition<_tidemark_v1_CommitOffsetsRequest, _tidemark_v1_CommitOffsetsResponse, _tidemark_v1_CommitOffsetsRequestOutput, _tidemark_v1_CommitOffsetsResponseOutput>
  ConsumerGroupHeartbeat: MethodDefinition<_tidemark_v1_ConsumerGroupHeartbeatRequest, _tidemark_v1_ConsumerGroupHeartbeatResponse, _tidemark_v1_ConsumerGroupHeartbeatRequestOutput, _tidemark_v1_ConsumerGroupHeartbeatResponseOutput>
  DeleteGroups: MethodDefinition<_tidemark_v1_DeleteGroupsRequest, _tidemark_v1_DeleteGroupsResponse, _tidemark_v1_DeleteGroupsRequestOutput, _tidemark_v1_DeleteGroupsResponseOutput>
  DeleteOffsets: MethodDefinition<_tidemark_v1_DeleteOffsetsRequest, _tidemark_v1_DeleteOffsetsResponse, _tidemark_v1_DeleteOffsetsRequestOutput, _tidemark_v1_DeleteOffsetsResponseOutput>
  DeleteShareGroupOffsets: MethodDefinition<_tidemark_v1_DeleteShareGroupOffsetsRequest, _tidemark_v1_DeleteShareGroupOffsetsResponse, _tidemark_v1_DeleteShareGroupOffsetsRequestOutput, _tidemark_v1_DeleteShareGroupOffsetsResponseOutput>
  DescribeBindings: MethodDefinition<_tidemark_v1_DescribeBindingsRequest, _tidemark_v1_DescribeBindingsResponse, _tidemark_v1_DescribeBindingsRequestOutput, _tidemark_v1_DescribeBindingsResponseOutput>
  DescribeGroups: MethodDefinition<_tidemark_v1_DescribeGroupsRequest, _tidemark_v1_DescribeGroupsResponse, _tidemark_v1_DescribeGroupsRequestOutput, _tidemark_v1_DescribeGroupsResponseOutput>
  DescribeShareGroupOffsets: MethodDefinition<_tidemark_v1_DescribeShareGroupOffsetsRequest, _tidemark_v1_DescribeShareGroupOffsetsResponse, _tidemark_v1_DescribeShareGroupOffsetsRequestOutput, _tidemark_v1_DescribeShareGroupOffsetsResponseOutput>
  FetchOffsets: MethodDefinition<_tidemark_v1_FetchOffsetsRequest, _tidemark_v1_FetchOffsetsResponse, _tidemark_v1_FetchOffsetsRequestOutput, _tidemark_v1_FetchOffsetsResponseOutput>
  FindCoordinator: MethodDefinition<_tidemark_v1_FindCoordinatorRequest, _tidemark_v1_FindCoordinatorResponse, _tidemark_v1_FindCoordinatorRequestOutput, _tidemark_v1_FindCoordinatorResponseOutput>
  Heartbeat: MethodDefinition<_tidemark_v1_HeartbeatRequest, _tidemark_v1_HeartbeatResponse, _tidemark_v1_HeartbeatRequestOutput, _tidemark_v1_HeartbeatResponseOutput>
  JoinGroup: MethodDefinition<_tidemark_v1_JoinGroupRequest, _tidemark_v1_JoinGroupResponse, _tidemark_v1_JoinGroupRequestOutput, _tidemark_v1_JoinGroupResponseOutput>
  LeaveGroup: MethodDefinition<_tidemark_v1_LeaveGroupRequest, _tidemark_v1_LeaveGroupResponse, _tidemark_v1_LeaveGroupRequestOutput, _tidemark_v1_LeaveGroupResponseOutput>
  ListGroups: MethodDefinition<_tidemark_v1_ListGroupsRequest, _tidemark_v1_ListGroupsResponse, _tidemark_v1_ListGroupsRequestOutput, _tidemark_v1_ListGroupsResponseOutput>
  ListTopicGroups: MethodDefinition<_tidemark_v1_ListTopicGroupsRequest, _tidemark_v1_ListTopicGroupsResponse, _tidemark_v1_ListTopicGroupsRequestOutput, _tidemark_v1_ListTopicGroupsResponseOutput>
  RefreshOffsets: MethodDefinition<_tidemark_v1_RefreshOffsetsRequest, _tidemark_v1_RefreshOffsetsResponse, _tidemark_v1_RefreshOffsetsRequestOutput, _tidemark_v1_RefreshOffsetsResponseOutput>
  SeekGroup: MethodDefinition<_tidemark_v1_SeekGroupRequest, _tidemark_v1_SeekGroupResponse, _tidemark_v1_SeekGroupRequestOutput, _tidemark_v1_SeekGroupResponseOutput>
  ShareGroupHeartbeat: MethodDefinition<_tidemark_v1_ShareGroupHeartbeatRequest, _tidemark_v1_ShareGroupHeartbeatResponse, _tidemark_v1_ShareGroupHeartbeatRequestOutput, _tidemark_v1_ShareGroupHeartbeatResponseOutput>
  SyncGroup: MethodDefinition<_tidemark_v1_SyncGroupRequest, _tidemark_v1_SyncGroupResponse, _tidemark_v1_SyncGroupRequestOutput, _tidemark_v1_SyncGroupResponseOutput>
}
