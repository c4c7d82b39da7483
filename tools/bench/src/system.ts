// A system to measure: its brokers with their pids, and its topics.
import type { Cell } from './cell.ts';

export interface MeasuredSystem {
  readonly name: string;
  /** Bootstrap servers for the system's own protocol. Undefined for Kafka. */
  readonly servers?: string;
  /** Bootstrap servers for Kafka clients. Undefined without a Kafka listener. */
  readonly kafkaServers: string | undefined;
  /** Pids of the brokers. */
  readonly pids: readonly number[];
  /** Resolves when all replicas are in sync. */
  createTopic(topic: string, cell: Cell): Promise<void>;
  deleteTopic(topic: string): Promise<void>;
  /** Throws if a broker has exited. */
  checkRunning(): void;
  /** Ends the brokers and removes their data. */
  stop(): Promise<void>;
}
