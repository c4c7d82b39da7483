// Original file: proto/tidemark/v1/security.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AlterClientQuotasRequest as _tidemark_v1_AlterClientQuotasRequest, AlterClientQuotasRequestOutput as _tidemark_v1_AlterClientQuotasRequestOutput } from '@tidemark/messages';
import type { AlterClientQuotasResponse as _tidemark_v1_AlterClientQuotasResponse, AlterClientQuotasResponseOutput as _tidemark_v1_AlterClientQuotasResponseOutput } from '@tidemark/messages';
import type { AlterNamespaceRequest as _tidemark_v1_AlterNamespaceRequest, AlterNamespaceRequestOutput as _tidemark_v1_AlterNamespaceRequestOutput } from '@tidemark/messages';
import type { AlterNamespaceResponse as _tidemark_v1_AlterNamespaceResponse, AlterNamespaceResponseOutput as _tidemark_v1_AlterNamespaceResponseOutput } from '@tidemark/messages';
import type { AlterScramCredentialsRequest as _tidemark_v1_AlterScramCredentialsRequest, AlterScramCredentialsRequestOutput as _tidemark_v1_AlterScramCredentialsRequestOutput } from '@tidemark/messages';
import type { AlterScramCredentialsResponse as _tidemark_v1_AlterScramCredentialsResponse, AlterScramCredentialsResponseOutput as _tidemark_v1_AlterScramCredentialsResponseOutput } from '@tidemark/messages';
import type { CreateAclsRequest as _tidemark_v1_CreateAclsRequest, CreateAclsRequestOutput as _tidemark_v1_CreateAclsRequestOutput } from '@tidemark/messages';
import type { CreateAclsResponse as _tidemark_v1_CreateAclsResponse, CreateAclsResponseOutput as _tidemark_v1_CreateAclsResponseOutput } from '@tidemark/messages';
import type { DeleteAclsRequest as _tidemark_v1_DeleteAclsRequest, DeleteAclsRequestOutput as _tidemark_v1_DeleteAclsRequestOutput } from '@tidemark/messages';
import type { DeleteAclsResponse as _tidemark_v1_DeleteAclsResponse, DeleteAclsResponseOutput as _tidemark_v1_DeleteAclsResponseOutput } from '@tidemark/messages';
import type { DeleteNamespaceRequest as _tidemark_v1_DeleteNamespaceRequest, DeleteNamespaceRequestOutput as _tidemark_v1_DeleteNamespaceRequestOutput } from '@tidemark/messages';
import type { DeleteNamespaceResponse as _tidemark_v1_DeleteNamespaceResponse, DeleteNamespaceResponseOutput as _tidemark_v1_DeleteNamespaceResponseOutput } from '@tidemark/messages';
import type { DescribeAclsRequest as _tidemark_v1_DescribeAclsRequest, DescribeAclsRequestOutput as _tidemark_v1_DescribeAclsRequestOutput } from '@tidemark/messages';
import type { DescribeAclsResponse as _tidemark_v1_DescribeAclsResponse, DescribeAclsResponseOutput as _tidemark_v1_DescribeAclsResponseOutput } from '@tidemark/messages';
import type { DescribeClientQuotasRequest as _tidemark_v1_DescribeClientQuotasRequest, DescribeClientQuotasRequestOutput as _tidemark_v1_DescribeClientQuotasRequestOutput } from '@tidemark/messages';
import type { DescribeClientQuotasResponse as _tidemark_v1_DescribeClientQuotasResponse, DescribeClientQuotasResponseOutput as _tidemark_v1_DescribeClientQuotasResponseOutput } from '@tidemark/messages';
import type { DescribeNamespacesRequest as _tidemark_v1_DescribeNamespacesRequest, DescribeNamespacesRequestOutput as _tidemark_v1_DescribeNamespacesRequestOutput } from '@tidemark/messages';
import type { DescribeNamespacesResponse as _tidemark_v1_DescribeNamespacesResponse, DescribeNamespacesResponseOutput as _tidemark_v1_DescribeNamespacesResponseOutput } from '@tidemark/messages';
import type { DescribeScramCredentialsRequest as _tidemark_v1_DescribeScramCredentialsRequest, DescribeScramCredentialsRequestOutput as _tidemark_v1_DescribeScramCredentialsRequestOutput } from '@tidemark/messages';
import type { DescribeScramCredentialsResponse as _tidemark_v1_DescribeScramCredentialsResponse, DescribeScramCredentialsResponseOutput as _tidemark_v1_DescribeScramCredentialsResponseOutput } from '@tidemark/messages';
import type { ExplainAccessRequest as _tidemark_v1_ExplainAccessRequest, ExplainAccessRequestOutput as _tidemark_v1_ExplainAccessRequestOutput } from '@tidemark/messages';
import type { ExplainAccessResponse as _tidemark_v1_ExplainAccessResponse, ExplainAccessResponseOutput as _tidemark_v1_ExplainAccessResponseOutput } from '@tidemark/messages';
import type { UnlockUserRequest as _tidemark_v1_UnlockUserRequest, UnlockUserRequestOutput as _tidemark_v1_UnlockUserRequestOutput } from '@tidemark/messages';
import type { UnlockUserResponse as _tidemark_v1_UnlockUserResponse, UnlockUserResponseOutput as _tidemark_v1_UnlockUserResponseOutput } from '@tidemark/messages';

export interface SecurityServiceHandlers extends grpc.UntypedServiceImplementation {
  AlterClientQuotas: grpc.handleUnaryCall<_tidemark_v1_AlterClientQuotasRequestOutput, _tidemark_v1_AlterClientQuotasResponse>;
  
  AlterNamespace: grpc.handleUnaryCall<_tidemark_v1_AlterNamespaceRequestOutput, _tidemark_v1_AlterNamespaceResponse>;
  
  AlterScramCredentials: grpc.handleUnaryCall<_tidemark_v1_AlterScramCredentialsRequestOutput, _tidemark_v1_AlterScramCredentialsResponse>;
  
  CreateAcls: grpc.handleUnaryCall<_tidemark_v1_CreateAclsRequestOutput, _tidemark_v1_CreateAclsResponse>;
  
  DeleteAcls: grpc.handleUnaryCall<_tidemark_v1_DeleteAclsRequestOutput, _tidemark_v1_DeleteAclsResponse>;
  
  DeleteNamespace: grpc.handleUnaryCall<_tidemark_v1_DeleteNamespaceRequestOutput, _tidemark_v1_DeleteNamespaceResponse>;
  
  DescribeAcls: grpc.handleUnaryCall<_tidemark_v1_DescribeAclsRequestOutput, _tidemark_v1_DescribeAclsResponse>;
  
  DescribeClientQuotas: grpc.handleUnaryCall<_tidemark_v1_DescribeClientQuotasRequestOutput, _tidemark_v1_DescribeClientQuotasResponse>;
  
  DescribeNamespaces: grpc.handleUnaryCall<_tidemark_v1_DescribeNamespacesRequestOutput, _tidemark_v1_DescribeNamespacesResponse>;
  
  DescribeScramCredentials: grpc.handleUnaryCall<_tidemark_v1_DescribeScramCredentialsRequestOutput, _tidemark_v1_DescribeScramCredentialsResponse>;
  
  ExplainAccess: grpc.handleUnaryCall<_tidemark_v1_ExplainAccessRequestOutput, _tidemark_v1_ExplainAccessResponse>;
  
  UnlockUser: grpc.handleUnaryCall<_tidemark_v1_UnlockUserRequestOutput, _tidemark_v1_UnlockUserResponse>;
  
}

export interface SecurityServiceDefinition extends grpc.ServiceDefinition {
  AlterClientQuotas: MethodDefinition<_tidemark_v1_AlterClientQuotasRequest, _tidemark_v1_AlterClientQuotasResponse, _tidemark_v1_AlterClientQuotasRequestOutput, _tidemark_v1_AlterClientQuotasResponseOutput>
  AlterNamespace: MethodDefinition<_tidemark_v1_AlterNamespaceRequest, _tidemark_v1_AlterNamespaceResponse, _tidemark_v1_AlterNamespaceRequestOutput, _tidemark_v1_AlterNamespaceResponseOutput>
  AlterScramCredentials: MethodDefinition<_tidemark_v1_AlterScramCredentialsRequest, _tidemark_v1_AlterScramCredentialsResponse, _tidemark_v1_AlterScramCredentialsRequestOutput, _tidemark_v1_AlterScramCredentialsResponseOutput>
  CreateAcls: MethodDefinition<_tidemark_v1_CreateAclsRequest, _tidemark_v1_CreateAclsResponse, _tidemark_v1_CreateAclsRequestOutput, _tidemark_v1_CreateAclsResponseOutput>
  DeleteAcls: MethodDefinition<_tidemark_v1_DeleteAclsRequest, _tidemark_v1_DeleteAclsResponse, _tidemark_v1_DeleteAclsRequestOutput, _tidemark_v1_DeleteAclsResponseOutput>
  DeleteNamespace: MethodDefinition<_tidemark_v1_DeleteNamespaceRequest, _tidemark_v1_DeleteNamespaceResponse, _tidemark_v1_DeleteNamespaceRequestOutput, _tidemark_v1_DeleteNamespaceResponseOutput>
  DescribeAcls: MethodDefinition<_tidemark_v1_DescribeAclsRequest, _tidemark_v1_DescribeAclsResponse, _tidemark_v1_DescribeAclsRequestOutput, _tidemark_v1_DescribeAclsResponseOutput>
  DescribeClientQuotas: MethodDefinition<_tidemark_v1_DescribeClientQuotasRequest, _tidemark_v1_DescribeClientQuotasResponse, _tidemark_v1_DescribeClientQuotasRequestOutput, _tidemark_v1_DescribeClientQuotasResponseOutput>
  DescribeNamespaces: MethodDefinition<_tidemark_v1_DescribeNamespacesRequest, _tidemark_v1_DescribeNamespacesResponse, _tidemark_v1_DescribeNamespacesRequestOutput, _tidemark_v1_DescribeNamespacesResponseOutput>
  DescribeScramCredentials: MethodDefinition<_tidemark_v1_DescribeScramCredentialsRequest, _tidemark_v1_DescribeScramCredentialsResponse, _tidemark_v1_DescribeScramCredentialsRequestOutput, _tidemark_v1_DescribeScramCredentialsResponseOutput>
  ExplainAccess: MethodDefinition<_tidemark_v1_ExplainAccessRequest, _tidemark_v1_ExplainAccessResponse, _tidemark_v1_ExplainAccessRequestOutput, _tidemark_v1_ExplainAccessResponseOutput>
  UnlockUser: MethodDefinition<_tidemark_v1_UnlockUserRequest, _tidemark_v1_UnlockUserResponse, _tidemark_v1_UnlockUserRequestOutput, _tidemark_v1_UnlockUserResponseOutput>
}
