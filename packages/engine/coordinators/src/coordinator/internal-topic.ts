// Creates an internal topic when a client first looks up a coordinator on any broker. Contract: at most one
// request to the controller at a time, shared by all callers. The controller validates the request.

import { nodeRole, hasOtherNodes, type BrokerConfig } from '@tidemark/config';
import {
  admittedBrokers,
  type BrokerImage,
  type CreateTopicsCommand,
  type MetadataImage,
  type TopicImage,
} from '@tidemark/controller';
import {
  partitionName,
  failure,
  hostCount,
  isFailure,
  coordinatorPartitionFor,
  type Failure,
  type TopicName,
} from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';

export interface InternalTopicSettings {
  readonly name: TopicName;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** The setting that defines the replication factor. */
  readonly replicationFactorSetting: Parameters<BrokerConfig['isSet']>[0];
  /** Topic settings, such as `cleanup.policy`. */
  readonly configs: Readonly<Record<string, string>>;
}

type Metadata = Pick<MetadataNode, 'image' | 'submit' | 'readBarrier' | 'isActive'>;

export interface InternalTopicOptions {
  readonly metadata: Metadata;
  readonly config: BrokerConfig;
  readonly onError: (cause: unknown, doing: string) => void;
}

export class InternalTopic {
  readonly #options: InternalTopicOptions;
  readonly #metadata: Metadata;
  readonly #settings: InternalTopicSettings;
  #creating: Promise<Failure | undefined> | undefined;
  #loggedRejection: string | undefined;
  /**
   * Whether the controller has rejected the last attempt, so that a retry does not help until the cluster
   * changes.
   */
  isRejected = false;

  constructor(options: InternalTopicOptions, settings: InternalTopicSettings) {
    this.#options = options;
    this.#metadata = options.metadata;
    this.#settings = settings;
  }

  /** Returns the topic and creates it if necessary, or returns the error. */
  async ensure(timeoutMs: number): Promise<TopicImage | Failure> {
    const { name } = this.#settings;
    const known = this.#metadata.image.topicByName(name);
    if (known !== undefined) return known;
    this.#creating ??= this.#create(timeoutMs).finally(() => {
      this.#creating = undefined;
    });
    const failed = await this.#creating;
    if (failed !== undefined) return failed;
    return (
      this.#metadata.image.topicByName(name) ??
      failure('COORDINATOR_NOT_AVAILABLE', `${name} is being created: try again`)
    );
  }

  /**
   * The replication factor for the new topic. A node that is the only voter may be the whole cluster, so it
   * lowers the default to the number of hosts. With several voters the default stays, because missing brokers
   * have usually just not started yet.
   */
  get #replicationFactor(): number {
    const { config } = this.#options;
    const { replicationFactor, replicationFactorSetting } = this.#settings;
    const isOnlyVoter = nodeRole(config).membership === 'voter' && !hasOtherNodes(config);
    if (!isOnlyVoter || config.isSet(replicationFactorSetting)) return replicationFactor;
    return Math.max(1, Math.min(replicationFactor, hostCount(admittedBrokers(this.#metadata.image))));
  }

  async #create(timeoutMs: number): Promise<Failure | undefined> {
    const { name, partitionCount, replicationFactorSetting, configs } = this.#settings;
    const replicationFactor = this.#replicationFactor;
    const topic = { name, partitionCount, replicationFactor, assignments: [] };
    const command: CreateTopicsCommand = {
      type: 'createTopics',
      validateOnly: false,
      topics: [{ ...topic, configs: new Map(Object.entries(configs)) }],
    };
    const response = await this.#metadata.submit(command, timeoutMs);
    const rejected = isFailure(response) ? response : response.topics[0];
    this.isRejected = false;
    if (isFailure(rejected) && rejected.error !== 'TOPIC_ALREADY_EXISTS') {
      // Without memory for the topic, there is none for a new entry in it either. Both get the same error.
      const isFull = rejected.error === 'POLICY_VIOLATION';
      this.isRejected = isFull || !isFailure(response);
      const needs =
        rejected.error === 'INVALID_REPLICATION_FACTOR'
          ? `: it needs ${replicationFactor} brokers (${replicationFactorSetting}); start more brokers or lower the setting`
          : '';
      const message = `the internal topic ${name} could not be created${needs} (${rejected.error}: ${rejected.message})`;
      const error = failure(isFull ? rejected.error : 'COORDINATOR_NOT_AVAILABLE', message);
      // Log each new rejection, because clients often retry this error without reporting it.
      if (this.isRejected && message !== this.#loggedRejection) {
        this.#loggedRejection = message;
        this.#options.onError(error, `creating ${name}`);
      }
      return error;
    }
    // This node's image must contain the topic before it responds.
    if (!this.#metadata.isActive) await this.#metadata.readBarrier(timeoutMs);
    return undefined;
  }
}

/** The broker that coordinates `key`: the leader of its partition. */
export function coordinatorOf(image: MetadataImage, topic: TopicImage, key: string): BrokerImage | Failure {
  const index = coordinatorPartitionFor(key, topic.partitions.length);
  const message = `${partitionName(topic.name, index)} has no leader: restart a broker that has an in-sync replica`;
  return image.broker(topic.partitions[index]!.leader) ?? failure('COORDINATOR_NOT_AVAILABLE', message);
}
