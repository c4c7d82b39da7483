// Implements `Admin.bindings`.
import { TidemarkError } from '@tidemark/core';
import { groupService, grpcStatusOf, throwFromDetail } from '@tidemark/grpc';
import { fromWireBinding, toWireBinding, type Binding, type TypedBinding } from '../binding.ts';
import type { AnyBroker } from './any-broker.ts';
import type { GroupCalls } from './groups.ts';

/** The bindings of one group to one topic. */
export interface GroupBindings {
  readonly groupId: string;
  readonly topic: string;
  /** In the order in which they were added. Empty after the last one was removed: the group then gets no new records of the topic. */
  readonly bindings: readonly TypedBinding[];
}

/**
 * Selects the records that a group gets from a topic. A change applies to the records that are written afterwards. It requires READ on the group
 * and on the topic, and a leader for each partition. See docs/reference/routing.md for the rules.
 *
 * @example
 * await admin.bindings.add('billing', 'orders', ['*.paid', { type: 'direct', key: 'refund' }]);
 */
export class BindingCalls {
  readonly #any: AnyBroker;
  readonly #groups: GroupCalls;

  /** @internal */
  constructor(any: AnyBroker, groups: GroupCalls) {
    this.#any = any;
    this.#groups = groups;
  }

  /**
   * Resolves with false if the group already had these bindings. The group need not exist. Rejects with UNKNOWN_TOPIC_OR_PARTITION, with
   * INVALID_REQUEST for an invalid binding or an empty list, and with POLICY_VIOLATION above a limit, such as 10,000 bindings per group and topic.
   * Like `remove`, it rejects with NON_EMPTY_GROUP if the change would stop running Kafka consumers.
   */
  async add(groupId: string, topic: string, binding: Binding | readonly Binding[]): Promise<boolean> {
    const bindings = [binding].flat().map(toWireBinding);
    if (bindings.length === 0)
      throw new TidemarkError('INVALID_REQUEST', 'the list of bindings is empty: pass at least one');
    return this.#groups.alterBindings({ groupId, topic, bindings });
  }

  /**
   * Resolves with false if the group had none of these bindings. It still gets the records that have matched before. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION, and with INVALID_REQUEST for an invalid binding.
   */
  async remove(groupId: string, topic: string, binding: Binding | readonly Binding[]): Promise<boolean> {
    return this.#groups.alterBindings({
      groupId,
      topic,
      bindings: [binding].flat().map(toWireBinding),
      remove: true,
    });
  }

  /** Sorted by group and topic. Leaves out the groups and topics that the user may not describe. */
  async list({
    groupId = '',
    topic = '',
  }: { readonly groupId?: string | undefined; readonly topic?: string | undefined } = {}): Promise<
    readonly GroupBindings[]
  > {
    try {
      const { error, groups } = await this.#any.read(groupService.DescribeBindings, { groupId, topic });
      throwFromDetail(error);
      return groups.map((each) => ({
        groupId: each.groupId,
        topic: each.topic,
        bindings: each.bindings.map(fromWireBinding),
      }));
    } catch (error) {
      // A cluster with brokers of the previous version has no bindings.
      if (grpcStatusOf(error) === 'UNIMPLEMENTED') return [];
      throw error;
    }
  }
}
