// Remembers which brokers were live at a connection's previous fetch, to detect that a broker has joined or
// returned. kafkajs 2.2.4 and aiokafka 0.15 do not refresh their metadata when they are redirected to a
// broker that was down at their last refresh. For up to 5 minutes, kafkajs then stops reading and aiokafka
// keeps reading from the leader. A fetch error makes both refresh.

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
