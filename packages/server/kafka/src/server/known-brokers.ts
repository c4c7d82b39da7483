// The live brokers at a connection's previous fetch. kafkajs 2.2.4 and aiokafka 0.15 request no metadata when they are redirected to a broker that
// was down at their last refresh: for up to 5 minutes, the first stops reading, and the second stays with the leader. An error makes both refresh.

interface Broker {
  readonly id: number;
  readonly fenced: boolean;
}

export class KnownBrokers {
  #live: readonly number[] | undefined;

  /** Returns whether a broker has become available since the previous call. */
  update(brokers: readonly Broker[]): boolean {
    const before = this.#live;
    this.#live = brokers.filter(({ fenced }) => !fenced).map(({ id }) => id);
    return before !== undefined && this.#live.some((id) => !before.includes(id));
  }
}
