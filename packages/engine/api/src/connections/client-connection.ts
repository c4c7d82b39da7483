// The state that a broker keeps for one gRPC, HTTP or Kafka client connection. The size of this state is
// bounded, whatever the client sends.

/** The part of a connection that its protocol adapter provides. */
export interface ConnectionEndpoint {
  readonly protocol: 'grpc' | 'http' | 'kafka';
  readonly listenerName: string;
  readonly host: string;
  readonly port: number;
  /** Closes the connection at once. Pending requests get no response. */
  readonly destroy: () => void;
}

/** Record bytes since the connection was opened. */
export interface TopicUsage {
  writtenBytes: number;
  readBytes: number;
}

/**
 * Maximum number of topics whose traffic is tracked separately per connection. Further topics are counted
 * together under the empty name.
 */
const MAX_TOPICS = 32;
const MAX_GROUPS = 8;
const MAX_GROUP_ID_LENGTH = 255;
const MAX_SOFTWARE_LENGTH = 64;

export class ClientConnection {
  readonly id: string;
  /** Serial number of the connection within this process. Later connections have higher numbers. */
  readonly sequence: number;
  readonly endpoint: ConnectionEndpoint;
  readonly connectTimestampMs: number;
  readonly #topics = new Map<string, TopicUsage>();
  readonly #groupIds = new Set<string>();
  readonly #standaloneUsesMs = new Map<string, number>();
  #software = { name: '', version: '' };
  /**
   * Principal and client ID of the latest request. Only `ClientConnections.identify` may change this field.
   */
  identity = { principal: '', clientId: '' };
  /**
   * When the throttle time of the latest Fetch ends, on the monotonic clock. Undefined if it had none. Only
   * `FetchQuota` may change this field.
   */
  fetchTurnMs: number | undefined;

  constructor(id: string, sequence: number, endpoint: ConnectionEndpoint, connectTimestampMs: number) {
    this.id = id;
    this.sequence = sequence;
    this.endpoint = endpoint;
    this.connectTimestampMs = connectTimestampMs;
  }

  get topics(): ReadonlyMap<string, Readonly<TopicUsage>> {
    return this.#topics;
  }

  get groupIds(): ReadonlySet<string> {
    return this.#groupIds;
  }

  /** Name and version of the client library, as reported by the client. Both are empty if unknown. */
  get software(): { readonly name: string; readonly version: string } {
    return this.#software;
  }

  setSoftware(name: string, version: string): void {
    this.#software = {
      name: name.slice(0, MAX_SOFTWARE_LENGTH),
      version: version.slice(0, MAX_SOFTWARE_LENGTH),
    };
  }

  addWritten(topic: string, bytes: number): void {
    this.#usageOf(topic).writtenBytes += bytes;
  }

  addRead(topic: string, bytes: number): void {
    this.#usageOf(topic).readBytes += bytes;
  }

  /** Records that the client has acted as a member of this group. */
  addGroup(groupId: string): void {
    if (this.#groupIds.size < MAX_GROUPS && groupId.length <= MAX_GROUP_ID_LENGTH)
      this.#groupIds.add(groupId);
  }

  /**
   * Records that the client uses the offsets of this group without being a member. `nowMs` is a time on the
   * monotonic clock.
   */
  addStandaloneUse(groupId: string, nowMs: number): void {
    this.addGroup(groupId);
    if (this.#groupIds.has(groupId)) this.#standaloneUsesMs.set(groupId, nowMs);
  }

  lastStandaloneUseMs(groupId: string): number {
    return this.#standaloneUsesMs.get(groupId) ?? -Infinity;
  }

  #usageOf(topic: string): TopicUsage {
    let usage = this.#topics.get(topic);
    if (usage !== undefined) return usage;
    if (topic !== '' && this.#topics.size >= MAX_TOPICS) return this.#usageOf('');
    usage = { writtenBytes: 0, readBytes: 0 };
    this.#topics.set(topic, usage);
    return usage;
  }
}
