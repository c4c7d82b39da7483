// Identifiers of this package. A generation is the number of a group's completed rebalance. Member ids are
// assigned by the coordinator, instance ids by the operator (KIP-345).

import type { Brand } from '@tidemark/core';

export type GroupId = Brand<string, 'GroupId'>;
/** Empty for a member without an id. */
export type MemberId = Brand<string, 'MemberId'>;
/** `group.instance.id` of a static member. */
export type InstanceId = Brand<string, 'InstanceId'>;
/** 0 before the first rebalance. In a request, -1 stands for a client that is not a member. */
export type Generation = Brand<number, 'Generation'>;
export type { RequestId } from '@tidemark/core';

export const NO_MEMBER_ID = '' as MemberId;
export const NO_GENERATION = -1 as Generation;
