// The service definitions of all proto files and the descriptor set for reflection. Both are generated at
// build time, so that a running process does not parse .proto files.
import { descriptorSetBase64 } from './generated/descriptor-set.ts';
import { rootJson } from './generated/root-json.ts';
import type { HealthDefinition } from './generated/grpc/health/v1/Health.ts';
import type { ServerReflectionDefinition } from './generated/grpc/reflection/v1/ServerReflection.ts';
import type { AdminServiceDefinition } from './generated/tidemark/internal/v1/AdminService.ts';
import type { AdminServiceDefinition as PublicAdminDefinition } from './generated/tidemark/v1/AdminService.ts';
import type { AuthServiceDefinition } from './generated/tidemark/internal/v1/AuthService.ts';
import type { ClusterServiceDefinition } from './generated/tidemark/internal/v1/ClusterService.ts';
import type { GroupServiceDefinition } from './generated/tidemark/internal/v1/GroupService.ts';
import type { LogServiceDefinition } from './generated/tidemark/internal/v1/LogService.ts';
import type { QueueServiceDefinition } from './generated/tidemark/v1/QueueService.ts';
import type { QuorumServiceDefinition } from './generated/tidemark/internal/v1/QuorumService.ts';
import type { ScheduleServiceDefinition } from './generated/tidemark/internal/v1/ScheduleService.ts';
import type { RecordServiceDefinition } from './generated/tidemark/v1/RecordService.ts';
import type { SecurityServiceDefinition } from './generated/tidemark/internal/v1/SecurityService.ts';
import type { TransactionServiceDefinition } from './generated/tidemark/internal/v1/TransactionService.ts';
import { ServiceCodecs, type MessageShape, type MethodSchema } from './service-codecs.ts';

/** A serialized google.protobuf.FileDescriptorSet. */
export const descriptorSet: Buffer = Buffer.from(descriptorSetBase64, 'base64');

const codecs = new ServiceCodecs(rootJson);

/** The codecs match the generated types, so the results are cast to them below. */
const service = (name: string): unknown => codecs.service(name);

export const logService = service('tidemark.internal.v1.LogService') as LogServiceDefinition;
export const clusterService = service('tidemark.internal.v1.ClusterService') as ClusterServiceDefinition;
export const adminService = service('tidemark.internal.v1.AdminService') as AdminServiceDefinition;
export const publicAdminService = service('tidemark.v1.AdminService') as PublicAdminDefinition;
export const groupService = service('tidemark.internal.v1.GroupService') as GroupServiceDefinition;
export const quorumService = service('tidemark.internal.v1.QuorumService') as QuorumServiceDefinition;
export const authService = service('tidemark.internal.v1.AuthService') as AuthServiceDefinition;
export const scheduleService = service('tidemark.internal.v1.ScheduleService') as ScheduleServiceDefinition;
export const recordService = service('tidemark.v1.RecordService') as RecordServiceDefinition;
export const queueService = service('tidemark.v1.QueueService') as QueueServiceDefinition;
export const securityService = service('tidemark.internal.v1.SecurityService') as SecurityServiceDefinition;
export const transactionService = service(
  'tidemark.internal.v1.TransactionService',
) as TransactionServiceDefinition;
export const healthService = service('grpc.health.v1.Health') as HealthDefinition;
export const reflectionService = service('grpc.reflection.v1.ServerReflection') as ServerReflectionDefinition;

/** All methods of the services above, with the fields of their messages. */
export const methodSchemas = (): readonly MethodSchema[] => codecs.schemas();

export const requestShape = (path: string): MessageShape => codecs.requestShape(path);
