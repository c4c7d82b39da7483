// The loads of the stream benchmark, and the clients that run them.

/** In the order in which they run. A name with a dash is a variant, which needs `tidemark.v1`. */
export const LOADS = [
  'bulk',
  'replay',
  'replay-group',
  'lz4',
  'handlers',
  'handlers-ids',
  'services',
  'steady',
  'fanout',
  'fanout-group',
  'quiet',
  'jobs',
  'jobs-bulk',
] as const;
export type Load = (typeof LOADS)[number];

/** A load on a topic with this many partitions. */
export interface Workload {
  readonly load: Load;
  readonly partitions: number;
}

/** In ascending order. */
export const partitionCountsOf = (workloads: readonly Workload[]): readonly number[] =>
  [...new Set(workloads.map(({ partitions }) => partitions))].sort((a, b) => a - b);

export const workloadTitle = ({ load, partitions }: Workload): string => `${load}@${partitions}`;

/** The load with which a variant is compared. */
export const baseLoad = (load: Load): Load => load.split('-')[0] as Load;

/** These loads read the topic of `bulk`. */
export const isReplay = (load: Load | undefined): boolean =>
  load !== undefined && baseLoad(load) === 'replay';

const BASE_LOADS = LOADS.filter((load) => baseLoad(load) === load);
/** Leaves out these loads with their variants. */
const without = (loads: readonly Load[], ...left: readonly Load[]): readonly Load[] =>
  loads.filter((load) => !left.includes(baseLoad(load)));
const NODE_LOADS = without(BASE_LOADS, 'lz4', 'quiet', 'jobs');
const HTTP_LOADS: readonly Load[] = ['handlers', 'services'];

/** These clients are in `load/python`. */
export const PYTHON_CLIENTS = ['python', 'aiokafka', 'confluent-kafka'] as const;
/** These clients use Tidemark's HTTP API. */
export const HTTP_CLIENTS = ['http', 'http2'] as const;
export const CLIENT_NAMES = [
  'franz-go',
  'grpc',
  ...HTTP_CLIENTS,
  'go',
  'node',
  'kafkajs',
  ...PYTHON_CLIENTS,
  'etcd',
] as const;
export type Client = (typeof CLIENT_NAMES)[number];

interface ClientDescription {
  readonly label: string;
  /** The Go clients are in `load/streams`, and those for Node in `node/`. */
  readonly isGo: boolean;
  readonly loads: readonly Load[];
}

export const CLIENTS: Readonly<Record<Client, ClientDescription>> = {
  'franz-go': { label: 'Kafka client (franz-go)', isGo: true, loads: without(BASE_LOADS, 'jobs') },
  grpc: { label: 'plain gRPC (Go stubs)', isGo: true, loads: without(LOADS, 'lz4') },
  http: { label: 'HTTP/1.1 (Go)', isGo: true, loads: HTTP_LOADS },
  http2: { label: 'HTTP/2 (Go)', isGo: true, loads: HTTP_LOADS },
  // The library gives every single record an ID.
  go: {
    label: 'Go library',
    isGo: true,
    loads: without(LOADS, 'lz4', 'jobs').filter((load) => load !== 'handlers'),
  },
  node: { label: 'Node client', isGo: false, loads: NODE_LOADS },
  kafkajs: { label: 'Kafka client (kafkajs)', isGo: false, loads: NODE_LOADS },
  python: { label: 'Python library', isGo: false, loads: ['bulk', 'replay', 'replay-group'] },
  aiokafka: { label: 'Kafka client (aiokafka)', isGo: false, loads: ['bulk', 'replay'] },
  'confluent-kafka': { label: 'Kafka client (confluent-kafka)', isGo: false, loads: ['bulk', 'replay'] },
  etcd: { label: 'JSON gateway (Go)', isGo: true, loads: HTTP_LOADS },
};
