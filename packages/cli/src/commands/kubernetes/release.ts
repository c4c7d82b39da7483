// The file in which the Helm chart describes a release to its init containers and hooks. The chart's schema
// has validated the values. A hook also reads the file of the previous version, and pods of that version read
// the new one, so fields can only be added.
import { readFile } from 'node:fs/promises';

export type Settings = Readonly<Record<string, string | number | boolean>>;

/**
 * What the settings of all nodes are derived from. A change restarts the pods, so it does not contain the
 * number of brokers.
 */
export interface NodeTemplate {
  readonly name: string;
  /** The DNS suffix of Services, such as `default.svc.cluster.local`. */
  readonly domain: string;
  readonly clusterId: string;
  readonly voters: readonly number[];
  readonly hasSeparateControllers: boolean;
  readonly replicationFactor: number;
  /** The directory that contains `tls.crt`, `tls.key` and `ca.crt`. Absent without TLS. */
  readonly tlsDirectory?: string;
  readonly hasAuthentication: boolean;
  readonly hasConsole: boolean;
  /** The label of the Kubernetes node that becomes `broker.rack`. Absent if pods may not read nodes. */
  readonly rackNodeLabel?: string;
  readonly external?: {
    /**
     * The host name advertised to external clients. It may contain the placeholders `{id}` and `{hostIP}`.
     */
    readonly host: string;
    readonly kafkaPort: number;
    readonly clientPort: number;
    /** The ports of a broker are higher by this number times its ID. */
    readonly portStep: number;
  };
  readonly config: Settings;
}

export interface Release {
  /** Brokers have the IDs from 1 to this number. */
  readonly brokers: number;
  readonly node: NodeTemplate;
  /** A checksum that differs between two releases if upgrading from one to the other restarts the pods. */
  readonly podChecksum: string;
  readonly isOffline: boolean;
  readonly terminationGracePeriodSeconds: number;
  readonly requireHealthy: boolean;
  /** Limit for emptying brokers, as a size per second such as `50MiB`. Empty for no limit. */
  readonly throttle: string;
  /** A directory with one file per user, which is named after the user and contains the password. */
  readonly usersDirectory?: string;
  /** A manifest, as for `tidemark topic apply`. */
  readonly definitions: unknown;
  readonly prune: boolean;
  /** The topics whose settings may change in a way that can lose records. */
  readonly allowDataLoss: readonly string[];
}

export async function readRelease(path: string): Promise<Release> {
  return JSON.parse(await readFile(path, 'utf8')) as Release;
}

export const brokerIds = ({ brokers }: Release): readonly number[] =>
  Array.from({ length: brokers }, (_, index) => index + 1);
