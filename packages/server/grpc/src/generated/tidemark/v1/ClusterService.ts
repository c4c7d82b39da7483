// Original file: proto/tidemark/v1/cluster.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { DescribeClusterHealthRequest as _tidemark_v1_DescribeClusterHealthRequest, DescribeClusterHealthRequestOutput as _tidemark_v1_DescribeClusterHealthRequestOutput } from '@tidemark/messages';
import type { DescribeClusterHealthResponse as _tidemark_v1_DescribeClusterHealthResponse, DescribeClusterHealthResponseOutput as _tidemark_v1_DescribeClusterHealthResponseOutput } from '@tidemark/messages';
import type { DescribeClusterRequest as _tidemark_v1_DescribeClusterRequest, DescribeClusterRequestOutput as _tidemark_v1_DescribeClusterRequestOutput } from '@tidemark/messages';
import type { DescribeClusterResponse as _tidemark_v1_DescribeClusterResponse, DescribeClusterResponseOutput as _tidemark_v1_DescribeClusterResponseOutput } from '@tidemark/messages';
import type { GetMetadataRequest as _tidemark_v1_GetMetadataRequest, GetMetadataRequestOutput as _tidemark_v1_GetMetadataRequestOutput } from '@tidemark/messages';
import type { GetMetadataResponse as _tidemark_v1_GetMetadataResponse, GetMetadataResponseOutput as _tidemark_v1_GetMetadataResponseOutput } from '@tidemark/messages';
import type { WatchMetadataRequest as _tidemark_v1_WatchMetadataRequest, WatchMetadataRequestOutput as _tidemark_v1_WatchMetadataRequestOutput } from '@tidemark/messages';
import type { WatchMetadataResponse as _tidemark_v1_WatchMetadataResponse, WatchMetadataResponseOutput as _tidemark_v1_WatchMetadataResponseOutput } from '@tidemark/messages';

export interface ClusterServiceHandlers extends grpc.UntypedServiceImplementation {
  DescribeCluster: grpc.handleUnaryCall<_tidemark_v1_DescribeClusterRequestOutput, _tidemark_v1_DescribeClusterResponse>;
  
  DescribeClusterHealth: grpc.handleUnaryCall<_tidemark_v1_DescribeClusterHealthRequestOutput, _tidemark_v1_DescribeClusterHealthResponse>;
  
  GetMetadata: grpc.handleUnaryCall<_tidemark_v1_GetMetadataRequestOutput, _tidemark_v1_GetMetadataResponse>;
  
  WatchMetadata: grpc.handleBidiStreamingCall<_tidemark_v1_WatchMetadataRequestOutput, _tidemark_v1_WatchMetadataResponse>;
  
}

export interface ClusterServiceDefinition extends grpc.ServiceDefinition {
  DescribeCluster: MethodDefinition<_tidemark_v1_DescribeClusterRequest, _tidemark_v1_DescribeClusterResponse, _tidemark_v1_DescribeClusterRequestOutput, _tidemark_v1_DescribeClusterResponseOutput>
  DescribeClusterHealth: MethodDefinition<_tidemark_v1_DescribeClusterHealthRequest, _tidemark_v1_DescribeClusterHealthResponse, _tidemark_v1_DescribeClusterHealthRequestOutput, _tidemark_v1_DescribeClusterHealthResponseOutput>
  GetMetadata: MethodDefinition<_tidemark_v1_GetMetadataRequest, _tidemark_v1_GetMetadataResponse, _tidemark_v1_GetMetadataRequestOutput, _tidemark_v1_GetMetadataResponseOutput>
  WatchMetadata: MethodDefinition<_tidemark_v1_WatchMetadataRequest, _tidemark_v1_WatchMetadataResponse, _tidemark_v1_WatchMetadataRequestOutput, _tidemark_v1_WatchMetadataResponseOutput>
}
