// Original file: proto/tidemark/v1/log.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AddParentsRequest as _tidemark_v1_AddParentsRequest, AddParentsRequestOutput as _tidemark_v1_AddParentsRequestOutput } from '@tidemark/messages';
import type { AddParentsResponse as _tidemark_v1_AddParentsResponse, AddParentsResponseOutput as _tidemark_v1_AddParentsResponseOutput } from '@tidemark/messages';
import type { CancelJobsRequest as _tidemark_v1_CancelJobsRequest, CancelJobsRequestOutput as _tidemark_v1_CancelJobsRequestOutput } from '@tidemark/messages';
import type { CancelJobsResponse as _tidemark_v1_CancelJobsResponse, CancelJobsResponseOutput as _tidemark_v1_CancelJobsResponseOutput } from '@tidemark/messages';
import type { CloseDeadLettersRequest as _tidemark_v1_CloseDeadLettersRequest, CloseDeadLettersRequestOutput as _tidemark_v1_CloseDeadLettersRequestOutput } from '@tidemark/messages';
import type { CloseDeadLettersResponse as _tidemark_v1_CloseDeadLettersResponse, CloseDeadLettersResponseOutput as _tidemark_v1_CloseDeadLettersResponseOutput } from '@tidemark/messages';
import type { CountJobsRequest as _tidemark_v1_CountJobsRequest, CountJobsRequestOutput as _tidemark_v1_CountJobsRequestOutput } from '@tidemark/messages';
import type { CountJobsResponse as _tidemark_v1_CountJobsResponse, CountJobsResponseOutput as _tidemark_v1_CountJobsResponseOutput } from '@tidemark/messages';
import type { CountRecordsRequest as _tidemark_v1_CountRecordsRequest, CountRecordsRequestOutput as _tidemark_v1_CountRecordsRequestOutput } from '@tidemark/messages';
import type { CountRecordsResponse as _tidemark_v1_CountRecordsResponse, CountRecordsResponseOutput as _tidemark_v1_CountRecordsResponseOutput } from '@tidemark/messages';
import type { DeleteRecordsRequest as _tidemark_v1_DeleteRecordsRequest, DeleteRecordsRequestOutput as _tidemark_v1_DeleteRecordsRequestOutput } from '@tidemark/messages';
import type { DeleteRecordsResponse as _tidemark_v1_DeleteRecordsResponse, DeleteRecordsResponseOutput as _tidemark_v1_DeleteRecordsResponseOutput } from '@tidemark/messages';
import type { DescribeReadersRequest as _tidemark_v1_DescribeReadersRequest, DescribeReadersRequestOutput as _tidemark_v1_DescribeReadersRequestOutput } from '@tidemark/messages';
import type { DescribeReadersResponse as _tidemark_v1_DescribeReadersResponse, DescribeReadersResponseOutput as _tidemark_v1_DescribeReadersResponseOutput } from '@tidemark/messages';
import type { FetchRequest as _tidemark_v1_FetchRequest, FetchRequestOutput as _tidemark_v1_FetchRequestOutput } from '@tidemark/messages';
import type { FetchResponse as _tidemark_v1_FetchResponse, FetchResponseOutput as _tidemark_v1_FetchResponseOutput } from '@tidemark/messages';
import type { FetchStreamRequest as _tidemark_v1_FetchStreamRequest, FetchStreamRequestOutput as _tidemark_v1_FetchStreamRequestOutput } from '@tidemark/messages';
import type { FetchStreamResponse as _tidemark_v1_FetchStreamResponse, FetchStreamResponseOutput as _tidemark_v1_FetchStreamResponseOutput } from '@tidemark/messages';
import type { FindJobsRequest as _tidemark_v1_FindJobsRequest, FindJobsRequestOutput as _tidemark_v1_FindJobsRequestOutput } from '@tidemark/messages';
import type { FindJobsResponse as _tidemark_v1_FindJobsResponse, FindJobsResponseOutput as _tidemark_v1_FindJobsResponseOutput } from '@tidemark/messages';
import type { InitProducerIdRequest as _tidemark_v1_InitProducerIdRequest, InitProducerIdRequestOutput as _tidemark_v1_InitProducerIdRequestOutput } from '@tidemark/messages';
import type { InitProducerIdResponse as _tidemark_v1_InitProducerIdResponse, InitProducerIdResponseOutput as _tidemark_v1_InitProducerIdResponseOutput } from '@tidemark/messages';
import type { JobEventStreamRequest as _tidemark_v1_JobEventStreamRequest, JobEventStreamRequestOutput as _tidemark_v1_JobEventStreamRequestOutput } from '@tidemark/messages';
import type { JobEventStreamResponse as _tidemark_v1_JobEventStreamResponse, JobEventStreamResponseOutput as _tidemark_v1_JobEventStreamResponseOutput } from '@tidemark/messages';
import type { ListDeadLettersRequest as _tidemark_v1_ListDeadLettersRequest, ListDeadLettersRequestOutput as _tidemark_v1_ListDeadLettersRequestOutput } from '@tidemark/messages';
import type { ListDeadLettersResponse as _tidemark_v1_ListDeadLettersResponse, ListDeadLettersResponseOutput as _tidemark_v1_ListDeadLettersResponseOutput } from '@tidemark/messages';
import type { ListJobsRequest as _tidemark_v1_ListJobsRequest, ListJobsRequestOutput as _tidemark_v1_ListJobsRequestOutput } from '@tidemark/messages';
import type { ListJobsResponse as _tidemark_v1_ListJobsResponse, ListJobsResponseOutput as _tidemark_v1_ListJobsResponseOutput } from '@tidemark/messages';
import type { ListOffsetsRequest as _tidemark_v1_ListOffsetsRequest, ListOffsetsRequestOutput as _tidemark_v1_ListOffsetsRequestOutput } from '@tidemark/messages';
import type { ListOffsetsResponse as _tidemark_v1_ListOffsetsResponse, ListOffsetsResponseOutput as _tidemark_v1_ListOffsetsResponseOutput } from '@tidemark/messages';
import type { OffsetForLeaderEpochRequest as _tidemark_v1_OffsetForLeaderEpochRequest, OffsetForLeaderEpochRequestOutput as _tidemark_v1_OffsetForLeaderEpochRequestOutput } from '@tidemark/messages';
import type { OffsetForLeaderEpochResponse as _tidemark_v1_OffsetForLeaderEpochResponse, OffsetForLeaderEpochResponseOutput as _tidemark_v1_OffsetForLeaderEpochResponseOutput } from '@tidemark/messages';
import type { ProduceRequest as _tidemark_v1_ProduceRequest, ProduceRequestOutput as _tidemark_v1_ProduceRequestOutput } from '@tidemark/messages';
import type { ProduceResponse as _tidemark_v1_ProduceResponse, ProduceResponseOutput as _tidemark_v1_ProduceResponseOutput } from '@tidemark/messages';
import type { ProduceStreamRequest as _tidemark_v1_ProduceStreamRequest, ProduceStreamRequestOutput as _tidemark_v1_ProduceStreamRequestOutput } from '@tidemark/messages';
import type { ProduceStreamResponse as _tidemark_v1_ProduceStreamResponse, ProduceStreamResponseOutput as _tidemark_v1_ProduceStreamResponseOutput } from '@tidemark/messages';
import type { SearchRecordsRequest as _tidemark_v1_SearchRecordsRequest, SearchRecordsRequestOutput as _tidemark_v1_SearchRecordsRequestOutput } from '@tidemark/messages';
import type { SearchRecordsResponse as _tidemark_v1_SearchRecordsResponse, SearchRecordsResponseOutput as _tidemark_v1_SearchRecordsResponseOutput } from '@tidemark/messages';
import type { ShareAcknowledgeRequest as _tidemark_v1_ShareAcknowledgeRequest, ShareAcknowledgeRequestOutput as _tidemark_v1_ShareAcknowledgeRequestOutput } from '@tidemark/messages';
import type { ShareAcknowledgeResponse as _tidemark_v1_ShareAcknowledgeResponse, ShareAcknowledgeResponseOutput as _tidemark_v1_ShareAcknowledgeResponseOutput } from '@tidemark/messages';
import type { ShareDescribeRecordsRequest as _tidemark_v1_ShareDescribeRecordsRequest, ShareDescribeRecordsRequestOutput as _tidemark_v1_ShareDescribeRecordsRequestOutput } from '@tidemark/messages';
import type { ShareDescribeRecordsResponse as _tidemark_v1_ShareDescribeRecordsResponse, ShareDescribeRecordsResponseOutput as _tidemark_v1_ShareDescribeRecordsResponseOutput } from '@tidemark/messages';
import type { ShareFetchRequest as _tidemark_v1_ShareFetchRequest, ShareFetchRequestOutput as _tidemark_v1_ShareFetchRequestOutput } from '@tidemark/messages';
import type { ShareFetchResponse as _tidemark_v1_ShareFetchResponse, ShareFetchResponseOutput as _tidemark_v1_ShareFetchResponseOutput } from '@tidemark/messages';
import type { ShareRedeliverRequest as _tidemark_v1_ShareRedeliverRequest, ShareRedeliverRequestOutput as _tidemark_v1_ShareRedeliverRequestOutput } from '@tidemark/messages';
import type { ShareRedeliverResponse as _tidemark_v1_ShareRedeliverResponse, ShareRedeliverResponseOutput as _tidemark_v1_ShareRedeliverResponseOutput } from '@tidemark/messages';
import type { ShareSeekRequest as _tidemark_v1_ShareSeekRequest, ShareSeekRequestOutput as _tidemark_v1_ShareSeekRequestOutput } from '@tidemark/messages';
import type { ShareSeekResponse as _tidemark_v1_ShareSeekResponse, ShareSeekResponseOutput as _tidemark_v1_ShareSeekResponseOutput } from '@tidemark/messages';
import type { ShareStreamRequest as _tidemark_v1_ShareStreamRequest, ShareStreamRequestOutput as _tidemark_v1_ShareStreamRequestOutput } from '@tidemark/messages';
import type { ShareStreamResponse as _tidemark_v1_ShareStreamResponse, ShareStreamResponseOutput as _tidemark_v1_ShareStreamResponseOutput } from '@tidemark/messages';

export interface LogServiceHandlers extends grpc.UntypedServiceImplementation {
  AddParents: grpc.handleUnaryCall<_tidemark_v1_AddParentsRequestOutput, _tidemark_v1_AddParentsResponse>;
  
  CancelJobs: grpc.handleUnaryCall<_tidemark_v1_CancelJobsRequestOutput, _tidemark_v1_CancelJobsResponse>;
  
  CloseDeadLetters: grpc.handleUnaryCall<_tidemark_v1_CloseDeadLettersRequestOutput, _tidemark_v1_CloseDeadLettersResponse>;
  
  CountJobs: grpc.handleUnaryCall<_tidemark_v1_CountJobsRequestOutput, _tidemark_v1_CountJobsResponse>;
  
  CountRecords: grpc.handleUnaryCall<_tidemark_v1_CountRecordsRequestOutput, _tidemark_v1_CountRecordsResponse>;
  
  DeleteRecords: grpc.handleUnaryCall<_tidemark_v1_DeleteRecordsRequestOutput, _tidemark_v1_DeleteRecordsResponse>;
  
  DescribeReaders: grpc.handleUnaryCall<_tidemark_v1_DescribeReadersRequestOutput, _tidemark_v1_DescribeReadersResponse>;
  
  Fetch: grpc.handleUnaryCall<_tidemark_v1_FetchRequestOutput, _tidemark_v1_FetchResponse>;
  
  FetchStream: grpc.handleBidiStreamingCall<_tidemark_v1_FetchStreamRequestOutput, _tidemark_v1_FetchStreamResponse>;
  
  FindJobs: grpc.handleUnaryCall<_tidemark_v1_FindJobsRequestOutput, _tidemark_v1_FindJobsResponse>;
  
  InitProducerId: grpc.handleUnaryCall<_tidemark_v1_InitProducerIdRequestOutput, _tidemark_v1_InitProducerIdResponse>;
  
  JobEventStream: grpc.handleBidiStreamingCall<_tidemark_v1_JobEventStreamRequestOutput, _tidemark_v1_JobEventStreamResponse>;
  
  ListDeadLetters: grpc.handleUnaryCall<_tidemark_v1_ListDeadLettersRequestOutput, _tidemark_v1_ListDeadLettersResponse>;
  
  ListJobs: grpc.handleUnaryCall<_tidemark_v1_ListJobsRequestOutput, _tidemark_v1_ListJobsResponse>;
  
  ListOffsets: grpc.handleUnaryCall<_tidemark_v1_ListOffsetsRequestOutput, _tidemark_v1_ListOffsetsResponse>;
  
  OffsetForLeaderEpoch: grpc.handleUnaryCall<_tidemark_v1_OffsetForLeaderEpochRequestOutput, _tidemark_v1_OffsetForLeaderEpochResponse>;
  
  Produce: grpc.handleUnaryCall<_tidemark_v1_ProduceRequestOutput, _tidemark_v1_ProduceResponse>;
  
  ProduceStream: grpc.handleBidiStreamingCall<_tidemark_v1_ProduceStreamRequestOutput, _tidemark_v1_ProduceStreamResponse>;
  
  SearchRecords: grpc.handleUnaryCall<_tidemark_v1_SearchRecordsRequestOutput, _tidemark_v1_SearchRecordsResponse>;
  
  ShareAcknowledge: grpc.handleUnaryCall<_tidemark_v1_ShareAcknowledgeRequestOutput, _tidemark_v1_ShareAcknowledgeResponse>;
  
  ShareDescribeRecords: grpc.handleUnaryCall<_tidemark_v1_ShareDescribeRecordsRequestOutput, _tidemark_v1_ShareDescribeRecordsResponse>;
  
  ShareFetch: grpc.handleUnaryCall<_tidemark_v1_ShareFetchRequestOutput, _tidemark_v1_ShareFetchResponse>;
  
  ShareRedeliver: grpc.handleUnaryCall<_tidemark_v1_ShareRedeliverRequestOutput, _tidemark_v1_ShareRedeliverResponse>;
  
  ShareSeek: grpc.handleUnaryCall<_tidemark_v1_ShareSeekRequestOutput, _tidemark_v1_ShareSeekResponse>;
  
  ShareStream: grpc.handleBidiStreamingCall<_tidemark_v1_ShareStreamRequestOutput, _tidemark_v1_ShareStreamResponse>;
  
}

export interface LogServiceDefinition extends grpc.ServiceDefinition {
  AddParents: MethodDefinition<_tidemark_v1_AddParentsRequest, _tidemark_v1_AddParentsResponse, _tidemark_v1_AddParentsRequestOutput, _tidemark_v1_AddParentsResponseOutput>
  CancelJobs: MethodDefinition<_tidemark_v1_CancelJobsRequest, _tidemark_v1_CancelJobsResponse, _tidemark_v1_CancelJobsRequestOutput, _tidemark_v1_CancelJobsResponseOutput>
  CloseDeadLetters: MethodDefinition<_tidemark_v1_CloseDeadLettersRequest, _tidemark_v1_CloseDeadLettersResponse, _tidemark_v1_CloseDeadLettersRequestOutput, _tidemark_v1_CloseDeadLettersResponseOutput>
  CountJobs: MethodDefinition<_tidemark_v1_CountJobsRequest, _tidemark_v1_CountJobsResponse, _tidemark_v1_CountJobsRequestOutput, _tidemark_v1_CountJobsResponseOutput>
  CountRecords: MethodDefinition<_tidemark_v1_CountRecordsRequest, _tidemark_v1_CountRecordsResponse, _tidemark_v1_CountRecordsRequestOutput, _tidemark_v1_CountRecordsResponseOutput>
  DeleteRecords: MethodDefinition<_tidemark_v1_DeleteRecordsRequest, _tidemark_v1_DeleteRecordsResponse, _tidemark_v1_DeleteRecordsRequestOutput, _tidemark_v1_DeleteRecordsResponseOutput>
  DescribeReaders: MethodDefinition<_tidemark_v1_DescribeReadersRequest, _tidemark_v1_DescribeReadersResponse, _tidemark_v1_DescribeReadersRequestOutput, _tidemark_v1_DescribeReadersResponseOutput>
  Fetch: MethodDefinition<_tidemark_v1_FetchRequest, _tidemark_v1_FetchResponse, _tidemark_v1_FetchRequestOutput, _tidemark_v1_FetchResponseOutput>
  FetchStream: MethodDefinition<_tidemark_v1_FetchStreamRequest, _tidemark_v1_FetchStreamResponse, _tidemark_v1_FetchStreamRequestOutput, _tidemark_v1_FetchStreamResponseOutput>
  FindJobs: MethodDefinition<_tidemark_v1_FindJobsRequest, _tidemark_v1_FindJobsResponse, _tidemark_v1_FindJobsRequestOutput, _tidemark_v1_FindJobsResponseOutput>
  InitProducerId: MethodDefinition<_tidemark_v1_InitProducerIdRequest, _tidemark_v1_InitProducerIdResponse, _tidemark_v1_InitProducerIdRequestOutput, _tidemark_v1_InitProducerIdResponseOutput>
  JobEventStream: MethodDefinition<_tidemark_v1_JobEventStreamRequest, _tidemark_v1_JobEventStreamResponse, _tidemark_v1_JobEventStreamRequestOutput, _tidemark_v1_JobEventStreamResponseOutput>
  ListDeadLetters: MethodDefinition<_tidemark_v1_ListDeadLettersRequest, _tidemark_v1_ListDeadLettersResponse, _tidemark_v1_ListDeadLettersRequestOutput, _tidemark_v1_ListDeadLettersResponseOutput>
  ListJobs: MethodDefinition<_tidemark_v1_ListJobsRequest, _tidemark_v1_ListJobsResponse, _tidemark_v1_ListJobsRequestOutput, _tidemark_v1_ListJobsResponseOutput>
  ListOffsets: MethodDefinition<_tidemark_v1_ListOffsetsRequest, _tidemark_v1_ListOffsetsResponse, _tidemark_v1_ListOffsetsRequestOutput, _tidemark_v1_ListOffsetsResponseOutput>
  OffsetForLeaderEpoch: MethodDefinition<_tidemark_v1_OffsetForLeaderEpochRequest, _tidemark_v1_OffsetForLeaderEpochResponse, _tidemark_v1_OffsetForLeaderEpochRequestOutput, _tidemark_v1_OffsetForLeaderEpochResponseOutput>
  Produce: MethodDefinition<_tidemark_v1_ProduceRequest, _tidemark_v1_ProduceResponse, _tidemark_v1_ProduceRequestOutput, _tidemark_v1_ProduceResponseOutput>
  ProduceStream: MethodDefinition<_tidemark_v1_ProduceStreamRequest, _tidemark_v1_ProduceStreamResponse, _tidemark_v1_ProduceStreamRequestOutput, _tidemark_v1_ProduceStreamResponseOutput>
  SearchRecords: MethodDefinition<_tidemark_v1_SearchRecordsRequest, _tidemark_v1_SearchRecordsResponse, _tidemark_v1_SearchRecordsRequestOutput, _tidemark_v1_SearchRecordsResponseOutput>
  ShareAcknowledge: MethodDefinition<_tidemark_v1_ShareAcknowledgeRequest, _tidemark_v1_ShareAcknowledgeResponse, _tidemark_v1_ShareAcknowledgeRequestOutput, _tidemark_v1_ShareAcknowledgeResponseOutput>
  ShareDescribeRecords: MethodDefinition<_tidemark_v1_ShareDescribeRecordsRequest, _tidemark_v1_ShareDescribeRecordsResponse, _tidemark_v1_ShareDescribeRecordsRequestOutput, _tidemark_v1_ShareDescribeRecordsResponseOutput>
  ShareFetch: MethodDefinition<_tidemark_v1_ShareFetchRequest, _tidemark_v1_ShareFetchResponse, _tidemark_v1_ShareFetchRequestOutput, _tidemark_v1_ShareFetchResponseOutput>
  ShareRedeliver: MethodDefinition<_tidemark_v1_ShareRedeliverRequest, _tidemark_v1_ShareRedeliverResponse, _tidemark_v1_ShareRedeliverRequestOutput, _tidemark_v1_ShareRedeliverResponseOutput>
  ShareSeek: MethodDefinition<_tidemark_v1_ShareSeekRequest, _tidemark_v1_ShareSeekResponse, _tidemark_v1_ShareSeekRequestOutput, _tidemark_v1_ShareSeekResponseOutput>
  ShareStream: MethodDefinition<_tidemark_v1_ShareStreamRequest, _tidemark_v1_ShareStreamResponse, _tidemark_v1_ShareStreamRequestOutput, _tidemark_v1_ShareStreamResponseOutput>
}
