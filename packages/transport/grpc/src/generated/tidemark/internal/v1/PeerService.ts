// Original file: proto/tidemark/internal/v1/peer.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { ForwardBulkCallsRequest as _tidemark_internal_v1_ForwardBulkCallsRequest, ForwardBulkCallsRequestOutput as _tidemark_internal_v1_ForwardBulkCallsRequestOutput } from '@tidemark/messages';
import type { ForwardBulkCallsResponse as _tidemark_internal_v1_ForwardBulkCallsResponse, ForwardBulkCallsResponseOutput as _tidemark_internal_v1_ForwardBulkCallsResponseOutput } from '@tidemark/messages';
import type { ForwardCallsRequest as _tidemark_internal_v1_ForwardCallsRequest, ForwardCallsRequestOutput as _tidemark_internal_v1_ForwardCallsRequestOutput } from '@tidemark/messages';
import type { ForwardCallsResponse as _tidemark_internal_v1_ForwardCallsResponse, ForwardCallsResponseOutput as _tidemark_internal_v1_ForwardCallsResponseOutput } from '@tidemark/messages';

export interface PeerServiceHandlers extends grpc.UntypedServiceImplementation {
  ForwardBulkCalls: grpc.handleBidiStreamingCall<_tidemark_internal_v1_ForwardBulkCallsRequestOutput, _tidemark_internal_v1_ForwardBulkCallsResponse>;
  
  ForwardCalls: grpc.handleBidiStreamingCall<_tidemark_internal_v1_ForwardCallsRequestOutput, _tidemark_internal_v1_ForwardCallsResponse>;
  
}

export interface PeerServiceDefinition extends grpc.ServiceDefinition {
  ForwardBulkCalls: MethodDefinition<_tidemark_internal_v1_ForwardBulkCallsRequest, _tidemark_internal_v1_ForwardBulkCallsResponse, _tidemark_internal_v1_ForwardBulkCallsRequestOutput, _tidemark_internal_v1_ForwardBulkCallsResponseOutput>
  ForwardCalls: MethodDefinition<_tidemark_internal_v1_ForwardCallsRequest, _tidemark_internal_v1_ForwardCallsResponse, _tidemark_internal_v1_ForwardCallsRequestOutput, _tidemark_internal_v1_ForwardCallsResponseOutput>
}
