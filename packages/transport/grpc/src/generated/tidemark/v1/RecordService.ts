// Original file: proto/tidemark/v1/records.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { CommitTransactionRequest as _tidemark_v1_CommitTransactionRequest, CommitTransactionRequestOutput as _tidemark_v1_CommitTransactionRequestOutput } from '@tidemark/messages';
import type { CommitTransactionResponse as _tidemark_v1_CommitTransactionResponse, CommitTransactionResponseOutput as _tidemark_v1_CommitTransactionResponseOutput } from '@tidemark/messages';
import type { ConsumeRecordsRequest as _tidemark_v1_ConsumeRecordsRequest, ConsumeRecordsRequestOutput as _tidemark_v1_ConsumeRecordsRequestOutput } from '@tidemark/messages';
import type { ConsumeRecordsResponse as _tidemark_v1_ConsumeRecordsResponse, ConsumeRecordsResponseOutput as _tidemark_v1_ConsumeRecordsResponseOutput } from '@tidemark/messages';
import type { ProduceRecordStreamRequest as _tidemark_v1_ProduceRecordStreamRequest, ProduceRecordStreamRequestOutput as _tidemark_v1_ProduceRecordStreamRequestOutput } from '@tidemark/messages';
import type { ProduceRecordStreamResponse as _tidemark_v1_ProduceRecordStreamResponse, ProduceRecordStreamResponseOutput as _tidemark_v1_ProduceRecordStreamResponseOutput } from '@tidemark/messages';
import type { ProduceRecordsRequest as _tidemark_v1_ProduceRecordsRequest, ProduceRecordsRequestOutput as _tidemark_v1_ProduceRecordsRequestOutput } from '@tidemark/messages';
import type { ProduceRecordsResponse as _tidemark_v1_ProduceRecordsResponse, ProduceRecordsResponseOutput as _tidemark_v1_ProduceRecordsResponseOutput } from '@tidemark/messages';
import type { ReadRecordsRequest as _tidemark_v1_ReadRecordsRequest, ReadRecordsRequestOutput as _tidemark_v1_ReadRecordsRequestOutput } from '@tidemark/messages';
import type { ReadRecordsResponse as _tidemark_v1_ReadRecordsResponse, ReadRecordsResponseOutput as _tidemark_v1_ReadRecordsResponseOutput } from '@tidemark/messages';

export interface RecordServiceHandlers extends grpc.UntypedServiceImplementation {
  CommitTransaction: grpc.handleUnaryCall<_tidemark_v1_CommitTransactionRequestOutput, _tidemark_v1_CommitTransactionResponse>;
  
  ConsumeRecords: grpc.handleBidiStreamingCall<_tidemark_v1_ConsumeRecordsRequestOutput, _tidemark_v1_ConsumeRecordsResponse>;
  
  ProduceRecordStream: grpc.handleBidiStreamingCall<_tidemark_v1_ProduceRecordStreamRequestOutput, _tidemark_v1_ProduceRecordStreamResponse>;
  
  ProduceRecords: grpc.handleUnaryCall<_tidemark_v1_ProduceRecordsRequestOutput, _tidemark_v1_ProduceRecordsResponse>;
  
  ReadRecords: grpc.handleServerStreamingCall<_tidemark_v1_ReadRecordsRequestOutput, _tidemark_v1_ReadRecordsResponse>;
  
}

export interface RecordServiceDefinition extends grpc.ServiceDefinition {
  CommitTransaction: MethodDefinition<_tidemark_v1_CommitTransactionRequest, _tidemark_v1_CommitTransactionResponse, _tidemark_v1_CommitTransactionRequestOutput, _tidemark_v1_CommitTransactionResponseOutput>
  ConsumeRecords: MethodDefinition<_tidemark_v1_ConsumeRecordsRequest, _tidemark_v1_ConsumeRecordsResponse, _tidemark_v1_ConsumeRecordsRequestOutput, _tidemark_v1_ConsumeRecordsResponseOutput>
  ProduceRecordStream: MethodDefinition<_tidemark_v1_ProduceRecordStreamRequest, _tidemark_v1_ProduceRecordStreamResponse, _tidemark_v1_ProduceRecordStreamRequestOutput, _tidemark_v1_ProduceRecordStreamResponseOutput>
  ProduceRecords: MethodDefinition<_tidemark_v1_ProduceRecordsRequest, _tidemark_v1_ProduceRecordsResponse, _tidemark_v1_ProduceRecordsRequestOutput, _tidemark_v1_ProduceRecordsResponseOutput>
  ReadRecords: MethodDefinition<_tidemark_v1_ReadRecordsRequest, _tidemark_v1_ReadRecordsResponse, _tidemark_v1_ReadRecordsRequestOutput, _tidemark_v1_ReadRecordsResponseOutput>
}
