// The compose file of one host. These files are the only description of the cluster, and operators may edit
// them. So a further host gets a copy of an existing file, in which only the identity of the node differs.
import { randomBytes } from 'node:crypto';
import { parseDocument, type Document } from 'yaml';
import { usageFailure } from '../../exit.ts';

export interface Host {
  /** The DNS name or IP address at which clients and the other nodes reach it. */
  readonly name: string;
  readonly nodeId: number;
  readonly isController: boolean;
}

export interface ClusterTemplate {
  /** Whether other machines can reach the metrics. */
  readonly publishMetrics: boolean;
}

export const PORTS = { CLIENT: 9290, PEER: 9291, HTTP: 9292, CONSOLE: 9293, CLIENT_ADMIN: 9294, KAFKA: 9092 };

/** Where a node finds the files of its host's folder `secrets`. */
export const SECRETS_MOUNT = '/run/secrets';
export const BACKUP_SECRET_FILE = 'backup.secret';

const PLACEHOLDER_HOST = 'HOST';
const listenersAt = (host: string): string =>
  Object.entries(PORTS)
    .map(([name, port]) => `${name}://${host}:${port}`)
    .join();

const template = ({ publishMetrics }: ClusterTemplate): string => `\
# One node of a Tidemark cluster. Start it with \`docker compose up -d\`. See docs/operations/production.md.
name:

services:
  node:
    image: &image IMAGE
    environment:
      TIDEMARK_CLUSTER_ID: tidemark-${randomBytes(6).toString('hex')}
      TIDEMARK_NODE_ID:
      TIDEMARK_PROCESS_ROLES:
      TIDEMARK_CONTROLLER_QUORUM_VOTERS:
      TIDEMARK_DEFAULT_REPLICATION_FACTOR: 3
      TIDEMARK_LISTENERS: ${listenersAt('0.0.0.0')}
      TIDEMARK_ADVERTISED_LISTENERS: ${listenersAt(PLACEHOLDER_HOST)}
      # Applications and browsers log in with a password. Nodes and the administrator have certificates.
      TIDEMARK_LISTENER_SECURITY_PROTOCOL_MAP: CLIENT:SASL_SSL,KAFKA:SASL_SSL,CONSOLE:SASL_SSL,PEER:SSL,CLIENT_ADMIN:SSL
      TIDEMARK_LISTENER_NAME_PEER_SSL_CLIENT_AUTH: required
      TIDEMARK_LISTENER_NAME_CLIENT__ADMIN_SSL_CLIENT_AUTH: required
      TIDEMARK_SSL_KEYSTORE_LOCATION: /run/tls/node.crt
      TIDEMARK_SSL_KEYSTORE_KEY_LOCATION: /run/tls/node.key
      TIDEMARK_SSL_TRUSTSTORE_LOCATION: /run/tls/ca.pem
      TIDEMARK_AUTHORIZER_CLASS_NAME: StandardAuthorizer
      TIDEMARK_NODE_PRINCIPALS:
      TIDEMARK_SUPER_USERS:
      TIDEMARK_REMOTE_BACKUP_SECRET_FILE: ${SECRETS_MOUNT}/${BACKUP_SECRET_FILE}
    ports:
      - \${BIND_ADDRESS:-0.0.0.0}:9290:9290 # gRPC clients
      - \${BIND_ADDRESS:-0.0.0.0}:9092:9092 # Kafka clients
      - \${BIND_ADDRESS:-0.0.0.0}:9291:9291 # other nodes
      - \${BIND_ADDRESS:-0.0.0.0}:9293:9293 # the console
      - \${BIND_ADDRESS:-0.0.0.0}:9294:9294 # the administrator
      - \${METRICS_ADDRESS:-${publishMetrics ? `\${BIND_ADDRESS:-0.0.0.0}` : '127.0.0.1'}}:9292:9292 # metrics, which have no login
    volumes: [data:/var/lib/tidemark, tls:/run/tls:ro, secrets:${SECRETS_MOUNT}:ro]
    mem_limit: 2g # The node sizes its buffers to fit.
    restart: unless-stopped
    stop_grace_period: 45s # The node hands over its partitions first.
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
    logging: {driver: local}
    depends_on:
      certificates: {condition: service_completed_successfully}

  # Only their owner on this host can read ./tls and ./secrets. This step copies them for the node's user.
  certificates:
    image: *image
    user: root
    entrypoint:
      - sh
      - -ec
      - |
        install -o 1000 -m 400 /tls/ca.pem /tls/node.crt /tls/node.key /run/tls
        install -o 1000 -m 400 /secrets/* ${SECRETS_MOUNT}
    volumes: ['./tls:/tls:ro,z', './secrets:/secrets:ro,z', tls:/run/tls, secrets:${SECRETS_MOUNT}]
    network_mode: none

volumes:
  data:
  tls:
  secrets:
`;

const FORMAT = { lineWidth: 0, flowCollectionPadding: false };

const settingPath = (setting: string): readonly string[] => [
  'services',
  'node',
  'environment',
  `TIDEMARK_${setting.toUpperCase().replaceAll('.', '_')}`,
];

export class ComposeFile {
  readonly #document: Document;
  readonly #host: string;

  constructor(host: string, text: string) {
    this.#host = host;
    this.#document = parseDocument(text);
    const [error] = this.#document.errors;
    if (error !== undefined) throw this.#invalid(`is not valid YAML: ${error.message}`);
  }

  /** Returns the file of a new cluster, from which `copyFor` derives those of its hosts. */
  static create(options: ClusterTemplate): ComposeFile {
    return new ComposeFile(PLACEHOLDER_HOST, template(options));
  }

  get clusterId(): string {
    return this.#get('cluster.id');
  }

  get host(): Host {
    const nodeId = this.#get('node.id');
    if (!/^\d+$/.test(nodeId)) throw this.#invalid(`has the node ID "${nodeId}", which is not a number`);
    const isController = this.#get('process.roles').includes('controller');
    return { name: this.#host, nodeId: Number(nodeId), isController };
  }

  principals(setting: 'node.principals' | 'super.users'): string {
    return this.#get(setting).split('$$').join('$');
  }

  /** Returns a setting as it is written, or undefined if the file does not set it. */
  find(setting: string): string | undefined {
    const value = this.#document.getIn(settingPath(setting));
    return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
  }

  /** Gives a setting this literal value. Undefined removes the setting. */
  set(setting: string, value: string | undefined): void {
    if (value === undefined) this.#document.deleteIn(settingPath(setting));
    // Compose would take a dollar sign for the start of a variable.
    else this.#set(setting, value.split('$').join('$$'));
  }

  setImage(image: string): void {
    if (!/^[a-z\d][\w./:@-]*\w$/i.test(image)) {
      throw usageFailure(`"${image}" is not the name of an image`, 'use a name such as tidemark:local');
    }
    this.#document.setIn(['services', 'node', 'image'], image);
  }

  /** A node reads its secrets at its start, and Compose restarts it only if this file has changed. */
  setSecretsVersion(version: string): void {
    this.#document.setIn(['services', 'node', 'labels', 'tidemark.secrets'], `version-${version}`);
  }

  toString(): string {
    return this.#document.toString(FORMAT);
  }

  /** Returns the text for `host`, which is one of `hosts`. */
  copyFor(host: Host, hosts: readonly Host[]): string {
    const copy = new ComposeFile(host.name, this.#document.toString());
    // The name of the project selects the volumes. A new one keeps the node from starting with stale data
    // that an earlier node has left on the same host.
    copy.#document.set('name', `tidemark-${host.nodeId}-${randomBytes(3).toString('hex')}`);
    // `broker.rack` and `host.id` affect where replicas are placed, so they are copied only to a replacement
    // host with the same node ID.
    if (this.#document.getIn(settingPath('node.id')) !== host.nodeId) {
      for (const setting of ['broker.rack', 'host.id']) copy.#document.deleteIn(settingPath(setting));
    }
    copy.#set('node.id', host.nodeId);
    copy.#set('process.roles', host.isController ? 'broker,controller' : 'broker');
    copy.#set(
      'advertised.listeners',
      this.#get('advertised.listeners').replace(/\/\/[^:,]+:/g, `//${host.name}:`),
    );
    return copy.withVoters(hosts);
  }

  /** Returns the text of this file, with the controllers among `hosts` as the voters. */
  withVoters(hosts: readonly Host[]): string {
    const document = this.#document.clone();
    const voters = hosts.filter(({ isController }) => isController);
    document.setIn(
      settingPath('controller.quorum.voters'),
      voters.map(({ nodeId, name }) => `${nodeId}@${name}:${PORTS.PEER}`).join(),
    );
    return document.toString(FORMAT);
  }

  #get(setting: string): string {
    const value = this.find(setting);
    if (value !== undefined) return value;
    throw this.#invalid(`has no ${settingPath(setting).join('.')}`);
  }

  #set(setting: string, value: string | number): void {
    this.#document.setIn(settingPath(setting), value);
  }

  #invalid(problem: string): Error {
    return usageFailure(`hosts/${this.#host}/compose.yaml ${problem}`, 'correct the file');
  }
}
