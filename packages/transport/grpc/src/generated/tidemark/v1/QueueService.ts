// Original file: proto/tidemark/v1/queues.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AddFlowRequest as _tidemark_v1_AddFlowRequest, AddFlowRequestOutput as _tidemark_v1_AddFlowRequestOutput } from '@tidemark/messages';
import type { AddFlowResponse as _tidemark_v1_AddFlowResponse, AddFlowResponseOutput as _tidemark_v1_AddFlowResponseOutput } from '@tidemark/messages';
import type { AddJobsRequest as _tidemark_v1_AddJobsRequest, AddJobsRequestOutput as _tidemark_v1_AddJobsRequestOutput } from '@tidemark/messages';
import type { AddJobsResponse as _tidemark_v1_AddJobsResponse, AddJobsResponseOutput as _tidemark_v1_AddJobsResponseOutput } from '@tidemark/messages';
import type { CancelJobRequest as _tidemark_v1_CancelJobRequest, CancelJobRequestOutput as _tidemark_v1_CancelJobRequestOutput } from '@tidemark/messages';
import type { CancelJobResponse as _tidemark_v1_CancelJobResponse, CancelJobResponseOutput as _tidemark_v1_CancelJobResponseOutput } from '@tidemark/messages';
import type { DeleteRecurringJobRequest as _tidemark_v1_DeleteRecurringJobRequest, DeleteRecurringJobRequestOutput as _tidemark_v1_DeleteRecurringJobRequestOutput } from '@tidemark/messages';
import type { DeleteRecurringJobResponse as _tidemark_v1_DeleteRecurringJobResponse, DeleteRecurringJobResponseOutput as _tidemark_v1_DeleteRecurringJobResponseOutput } from '@tidemark/messages';
import type { DiscardJobsRequest as _tidemark_v1_DiscardJobsRequest, DiscardJobsRequestOutput as _tidemark_v1_DiscardJobsRequestOutput } from '@tidemark/messages';
import type { DiscardJobsResponse as _tidemark_v1_DiscardJobsResponse, DiscardJobsResponseOutput as _tidemark_v1_DiscardJobsResponseOutput } from '@tidemark/messages';
import type { FindJobRequest as _tidemark_v1_FindJobRequest, FindJobRequestOutput as _tidemark_v1_FindJobRequestOutput } from '@tidemark/messages';
import type { FindJobResponse as _tidemark_v1_FindJobResponse, FindJobResponseOutput as _tidemark_v1_FindJobResponseOutput } from '@tidemark/messages';
import type { GetChildrenRequest as _tidemark_v1_GetChildrenRequest, GetChildrenRequestOutput as _tidemark_v1_GetChildrenRequestOutput } from '@tidemark/messages';
import type { GetChildrenResponse as _tidemark_v1_GetChildrenResponse, GetChildrenResponseOutput as _tidemark_v1_GetChildrenResponseOutput } from '@tidemark/messages';
import type { GetJobCountsRequest as _tidemark_v1_GetJobCountsRequest, GetJobCountsRequestOutput as _tidemark_v1_GetJobCountsRequestOutput } from '@tidemark/messages';
import type { GetJobCountsResponse as _tidemark_v1_GetJobCountsResponse, GetJobCountsResponseOutput as _tidemark_v1_GetJobCountsResponseOutput } from '@tidemark/messages';
import type { ListQueueJobsRequest as _tidemark_v1_ListQueueJobsRequest, ListQueueJobsRequestOutput as _tidemark_v1_ListQueueJobsRequestOutput } from '@tidemark/messages';
import type { ListQueueJobsResponse as _tidemark_v1_ListQueueJobsResponse, ListQueueJobsResponseOutput as _tidemark_v1_ListQueueJobsResponseOutput } from '@tidemark/messages';
import type { ListRecurringJobsRequest as _tidemark_v1_ListRecurringJobsRequest, ListRecurringJobsRequestOutput as _tidemark_v1_ListRecurringJobsRequestOutput } from '@tidemark/messages';
import type { ListRecurringJobsResponse as _tidemark_v1_ListRecurringJobsResponse, ListRecurringJobsResponseOutput as _tidemark_v1_ListRecurringJobsResponseOutput } from '@tidemark/messages';
import type { ProcessJobsRequest as _tidemark_v1_ProcessJobsRequest, ProcessJobsRequestOutput as _tidemark_v1_ProcessJobsRequestOutput } from '@tidemark/messages';
import type { ProcessJobsResponse as _tidemark_v1_ProcessJobsResponse, ProcessJobsResponseOutput as _tidemark_v1_ProcessJobsResponseOutput } from '@tidemark/messages';
import type { PutRecurringJobRequest as _tidemark_v1_PutRecurringJobRequest, PutRecurringJobRequestOutput as _tidemark_v1_PutRecurringJobRequestOutput } from '@tidemark/messages';
import type { PutRecurringJobResponse as _tidemark_v1_PutRecurringJobResponse, PutRecurringJobResponseOutput as _tidemark_v1_PutRecurringJobResponseOutput } from '@tidemark/messages';
import type { ResendJobsRequest as _tidemark_v1_ResendJobsRequest, ResendJobsRequestOutput as _tidemark_v1_ResendJobsRequestOutput } from '@tidemark/messages';
import type { ResendJobsResponse as _tidemark_v1_ResendJobsResponse, ResendJobsResponseOutput as _tidemark_v1_ResendJobsResponseOutput } from '@tidemark/messages';
import type { RunJobNowRequest as _tidemark_v1_RunJobNowRequest, RunJobNowRequestOutput as _tidemark_v1_RunJobNowRequestOutput } from '@tidemark/messages';
import type { RunJobNowResponse as _tidemark_v1_RunJobNowResponse, RunJobNowResponseOutput as _tidemark_v1_RunJobNowResponseOutput } from '@tidemark/messages';
import type { WaitForJobRequest as _tidemark_v1_WaitForJobRequest, WaitForJobRequestOutput as _tidemark_v1_WaitForJobRequestOutput } from '@tidemark/messages';
import type { WaitForJobResponse as _tidemark_v1_WaitForJobResponse, WaitForJobResponseOutput as _tidemark_v1_WaitForJobResponseOutput } from '@tidemark/messages';
import type { WatchJobsRequest as _tidemark_v1_WatchJobsRequest, WatchJobsRequestOutput as _tidemark_v1_WatchJobsRequestOutput } from '@tidemark/messages';
import type { WatchJobsResponse as _tidemark_v1_WatchJobsResponse, WatchJobsResponseOutput as _tidemark_v1_WatchJobsResponseOutput } from '@tidemark/messages';

export interface QueueServiceHandlers extends grpc.UntypedServiceImplementation {
  AddFlow: grpc.handleUnaryCall<_tidemark_v1_AddFlowRequestOutput, _tidemark_v1_AddFlowResponse>;
  
  AddJobs: grpc.handleUnaryCall<_tidemark_v1_AddJobsRequestOutput, _tidemark_v1_AddJobsResponse>;
  
  CancelJob: grpc.handleUnaryCall<_tidemark_v1_CancelJobRequestOutput, _tidemark_v1_CancelJobResponse>;
  
  DeleteRecurringJob: grpc.handleUnaryCall<_tidemark_v1_DeleteRecurringJobRequestOutput, _tidemark_v1_DeleteRecurringJobResponse>;
  
  DiscardJobs: grpc.handleUnaryCall<_tidemark_v1_DiscardJobsRequestOutput, _tidemark_v1_DiscardJobsResponse>;
  
  FindJob: grpc.handleUnaryCall<_tidemark_v1_FindJobRequestOutput, _tidemark_v1_FindJobResponse>;
  
  GetChildren: grpc.handleUnaryCall<_tidemark_v1_GetChildrenRequestOutput, _tidemark_v1_GetChildrenResponse>;
  
  GetJobCounts: grpc.handleUnaryCall<_tidemark_v1_GetJobCountsRequestOutput, _tidemark_v1_GetJobCountsResponse>;
  
  ListQueueJobs: grpc.handleUnaryCall<_tidemark_v1_ListQueueJobsRequestOutput, _tidemark_v1_ListQueueJobsResponse>;
  
  ListRecurringJobs: grpc.handleUnaryCall<_tidemark_v1_ListRecurringJobsRequestOutput, _tidemark_v1_ListRecurringJobsResponse>;
  
  ProcessJobs: grpc.handleBidiStreamingCall<_tidemark_v1_ProcessJobsRequestOutput, _tidemark_v1_ProcessJobsResponse>;
  
  PutRecurringJob: grpc.handleUnaryCall<_tidemark_v1_PutRecurringJobRequestOutput, _tidemark_v1_PutRecurringJobResponse>;
  
  ResendJobs: grpc.handleUnaryCall<_tidemark_v1_ResendJobsRequestOutput, _tidemark_v1_ResendJobsResponse>;
  
  RunJobNow: grpc.handleUnaryCall<_tidemark_v1_RunJobNowRequestOutput, _tidemark_v1_RunJobNowResponse>;
  
  WaitForJob: grpc.handleServerStreamingCall<_tidemark_v1_WaitForJobRequestOutput, _tidemark_v1_WaitForJobResponse>;
  
  WatchJobs: grpc.handleServerStreamingCall<_tidemark_v1_WatchJobsRequestOutput, _tidemark_v1_WatchJobsResponse>;
  
}

export interface QueueServiceDefinition extends grpc.ServiceDefinition {
  AddFlow: MethodDefinition<_tidemark_v1_AddFlowRequest, _tidemark_v1_AddFlowResponse, _tidemark_v1_AddFlowRequestOutput, _tidemark_v1_AddFlowResponseOutput>
  AddJobs: MethodDefinition<_tidemark_v1_AddJobsRequest, _tidemark_v1_AddJobsResponse, _tidemark_v1_AddJobsRequestOutput, _tidemark_v1_AddJobsResponseOutput>
  CancelJob: MethodDefinition<_tidemark_v1_CancelJobRequest, _tidemark_v1_CancelJobResponse, _tidemark_v1_CancelJobRequestOutput, _tidemark_v1_CancelJobResponseOutput>
  DeleteRecurringJob: MethodDefinition<_tidemark_v1_DeleteRecurringJobRequest, _tidemark_v1_DeleteRecurringJobResponse, _tidemark_v1_DeleteRecurringJobRequestOutput, _tidemark_v1_DeleteRecurringJobResponseOutput>
  DiscardJobs: MethodDefinition<_tidemark_v1_DiscardJobsRequest, _tidemark_v1_DiscardJobsResponse, _tidemark_v1_DiscardJobsRequestOutput, _tidemark_v1_DiscardJobsResponseOutput>
  FindJob: MethodDefinition<_tidemark_v1_FindJobRequest, _tidemark_v1_FindJobResponse, _tidemark_v1_FindJobRequestOutput, _tidemark_v1_FindJobResponseOutput>
  GetChildren: MethodDefinition<_tidemark_v1_GetChildrenRequest, _tidemark_v1_GetChildrenResponse, _tidemark_v1_GetChildrenRequestOutput, _tidemark_v1_GetChildrenResponseOutput>
  GetJobCounts: MethodDefinition<_tidemark_v1_GetJobCountsRequest, _tidemark_v1_GetJobCountsResponse, _tidemark_v1_GetJobCountsRequestOutput, _tidemark_v1_GetJobCountsResponseOutput>
  ListQueueJobs: MethodDefinition<_tidemark_v1_ListQueueJobsRequest, _tidemark_v1_ListQueueJobsResponse, _tidemark_v1_ListQueueJobsRequestOutput, _tidemark_v1_ListQueueJobsResponseOutput>
  ListRecurringJobs: MethodDefinition<_tidemark_v1_ListRecurringJobsRequest, _tidemark_v1_ListRecurringJobsResponse, _tidemark_v1_ListRecurringJobsRequestOutput, _tidemark_v1_ListRecurringJobsResponseOutput>
  ProcessJobs: MethodDefinition<_tidemark_v1_ProcessJobsRequest, _tidemark_v1_ProcessJobsResponse, _tidemark_v1_ProcessJobsRequestOutput, _tidemark_v1_ProcessJobsResponseOutput>
  PutRecurringJob: MethodDefinition<_tidemark_v1_PutRecurringJobRequest, _tidemark_v1_PutRecurringJobResponse, _tidemark_v1_PutRecurringJobRequestOutput, _tidemark_v1_PutRecurringJobResponseOutput>
  ResendJobs: MethodDefinition<_tidemark_v1_ResendJobsRequest, _tidemark_v1_ResendJobsResponse, _tidemark_v1_ResendJobsRequestOutput, _tidemark_v1_ResendJobsResponseOutput>
  RunJobNow: MethodDefinition<_tidemark_v1_RunJobNowRequest, _tidemark_v1_RunJobNowResponse, _tidemark_v1_RunJobNowRequestOutput, _tidemark_v1_RunJobNowResponseOutput>
  WaitForJob: MethodDefinition<_tidemark_v1_WaitForJobRequest, _tidemark_v1_WaitForJobResponse, _tidemark_v1_WaitForJobRequestOutput, _tidemark_v1_WaitForJobResponseOutput>
  WatchJobs: MethodDefinition<_tidemark_v1_WatchJobsRequest, _tidemark_v1_WatchJobsResponse, _tidemark_v1_WatchJobsRequestOutput, _tidemark_v1_WatchJobsResponseOutput>
}
