// Original file: proto/tidemark/internal/v1/quorum.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AddVoterRequest as _tidemark_internal_v1_AddVoterRequest, AddVoterRequestOutput as _tidemark_internal_v1_AddVoterRequestOutput } from '@tidemark/messages';
import type { AddVoterResponse as _tidemark_internal_v1_AddVoterResponse, AddVoterResponseOutput as _tidemark_internal_v1_AddVoterResponseOutput } from '@tidemark/messages';
import type { DescribeQuorumRequest as _tidemark_internal_v1_DescribeQuorumRequest, DescribeQuorumRequestOutput as _tidemark_internal_v1_DescribeQuorumRequestOutput } from '@tidemark/messages';
import type { DescribeQuorumResponse as _tidemark_internal_v1_DescribeQuorumResponse, DescribeQuorumResponseOutput as _tidemark_internal_v1_DescribeQuorumResponseOutput } from '@tidemark/messages';
import type { RemoveVoterRequest as _tidemark_internal_v1_RemoveVoterRequest, RemoveVoterRequestOutput as _tidemark_internal_v1_RemoveVoterRequestOutput } from '@tidemark/messages';
import type { RemoveVoterResponse as _tidemark_internal_v1_RemoveVoterResponse, RemoveVoterResponseOutput as _tidemark_internal_v1_RemoveVoterResponseOutput } from '@tidemark/messages';
import type { TransferLeadershipRequest as _tidemark_internal_v1_TransferLeadershipRequest, TransferLeadershipRequestOutput as _tidemark_internal_v1_TransferLeadershipRequestOutput } from '@tidemark/messages';
import type { TransferLeadershipResponse as _tidemark_internal_v1_TransferLeadershipResponse, TransferLeadershipResponseOutput as _tidemark_internal_v1_TransferLeadershipResponseOutput } from '@tidemark/messages';

export interface QuorumServiceHandlers extends grpc.UntypedServiceImplementation {
  AddVoter: grpc.handleUnaryCall<_tidemark_internal_v1_AddVoterRequestOutput, _tidemark_internal_v1_AddVoterResponse>;
  
  DescribeQuorum: grpc.handleUnaryCall<_tidemark_internal_v1_DescribeQuorumRequestOutput, _tidemark_internal_v1_DescribeQuorumResponse>;
  
  RemoveVoter: grpc.handleUnaryCall<_tidemark_internal_v1_RemoveVoterRequestOutput, _tidemark_internal_v1_RemoveVoterResponse>;
  
  TransferLeadership: grpc.handleUnaryCall<_tidemark_internal_v1_TransferLeadershipRequestOutput, _tidemark_internal_v1_TransferLeadershipResponse>;
  
}

export interface QuorumServiceDefinition extends grpc.ServiceDefinition {
  AddVoter: MethodDefinition<_tidemark_internal_v1_AddVoterRequest, _tidemark_internal_v1_AddVoterResponse, _tidemark_internal_v1_AddVoterRequestOutput, _tidemark_internal_v1_AddVoterResponseOutput>
  DescribeQuorum: MethodDefinition<_tidemark_internal_v1_DescribeQuorumRequest, _tidemark_internal_v1_DescribeQuorumResponse, _tidemark_internal_v1_DescribeQuorumRequestOutput, _tidemark_internal_v1_DescribeQuorumResponseOutput>
  RemoveVoter: MethodDefinition<_tidemark_internal_v1_RemoveVoterRequest, _tidemark_internal_v1_RemoveVoterResponse, _tidemark_internal_v1_RemoveVoterRequestOutput, _tidemark_internal_v1_RemoveVoterResponseOutput>
  TransferLeadership: MethodDefinition<_tidemark_internal_v1_TransferLeadershipRequest, _tidemark_internal_v1_TransferLeadershipResponse, _tidemark_internal_v1_TransferLeadershipRequestOutput, _tidemark_internal_v1_TransferLeadershipResponseOutput>
}
