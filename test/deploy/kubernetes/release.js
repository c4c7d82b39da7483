// A release of the chart in a namespace of its own.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY, run, until } from '../compose/steps.js';

/** The lifetime of the first certificate. The health check would warn about 21 days or fewer. */
export const CERTIFICATE_DAYS = 25;

export class Release {
  #signal;
  #commandPod;

  /** `signal` ends all commands. */
  constructor(namespace, values, { folder, signal }) {
    this.namespace = namespace;
    this.values = values;
    this.valuesFile = join(folder, `${namespace}.json`);
    this.#signal = signal;
    writeFileSync(this.valuesFile, JSON.stringify(values));
  }

  /** Arguments are separated by spaces, as in the other methods. */
  async kubectl(args, input) {
    return (await run(['kubectl', '-n', this.namespace, ...args.split(' ')], { signal: this.#signal, input }))
      .stdout;
  }

  helm(args) {
    return run(['helm', '-n', this.namespace, ...args.split(' ')], { signal: this.#signal, cwd: REPOSITORY });
  }

  apply(kind, name, fields) {
    return this.kubectl(
      'apply -f -',
      JSON.stringify({ apiVersion: 'v1', kind, metadata: { name }, ...fields }),
    );
  }

  /** Kubernetes rejects pods in it that have any privileges. */
  async createNamespace() {
    await this.kubectl(`create namespace ${this.namespace}`);
    await this.kubectl(`label namespace ${this.namespace} pod-security.kubernetes.io/enforce=restricted`);
  }

  /** Issues a certificate, and stores it in the Secret `tls`. */
  storeCertificate(authority, hostIps, validToDays) {
    const names = [`*.${this.namespace}.svc.cluster.local`, ...hostIps];
    const { certificate, key } = authority.issue({
      commonName: 'tidemark',
      names,
      validToDays,
      ownKey: true,
    });
    const read = (file) => readFileSync(file, 'utf8');
    const stringData = { 'tls.crt': read(certificate), 'tls.key': read(key), 'ca.crt': read(authority.file) };
    return this.apply('Secret', 'tls', { stringData });
  }

  /** Installs or upgrades. Keeps the changed values if that succeeds. */
  async upgrade(changes = {}, { wait = true } = {}) {
    const values = { ...this.values, ...changes };
    writeFileSync(this.valuesFile, JSON.stringify(values));
    try {
      await this.helm(`upgrade --install tidemark deploy/helm -f ${this.valuesFile}${wait ? ' --wait' : ''}`);
      this.values = values;
    } finally {
      writeFileSync(this.valuesFile, JSON.stringify(this.values));
    }
    await this.settled();
  }

  uninstall() {
    return this.helm('uninstall tidemark --cascade foreground --wait');
  }

  /** Also deletes the volumes. Works after the signal was aborted. */
  async remove() {
    await run(['helm', '-n', this.namespace, 'uninstall', 'tidemark', '--ignore-not-found']);
    await run(['kubectl', 'delete', 'namespace', this.namespace, '--ignore-not-found']);
  }

  async list(args) {
    return JSON.parse(await this.kubectl(`get ${args} -o json`)).items;
  }

  pods() {
    return this.list('pods -l apps.kubernetes.io/pod-index');
  }

  /** Changes when a node is restarted. */
  async containerIds() {
    return (await this.pods()).map(({ status }) => status.containerStatuses[0].containerID);
  }

  /** Waits until all pods are up to date and have been ready for `minReadySeconds`. */
  async settled() {
    await this.kubectl('rollout status statefulset');
    for (const { metadata, spec } of await this.list('statefulsets')) {
      await this.kubectl(
        `wait statefulset/${metadata.name} --for=jsonpath={.status.availableReplicas}=${spec.replicas} --timeout=5m`,
      );
    }
  }

  until(what, probe, intervalMs) {
    return until(what, this.#signal, probe, intervalMs);
  }

  /**
   * Starts an idle pod with the image of the nodes, and with their certificate in /etc/tidemark/tls. The
   * ConfigMap `files` is mounted at `folder`. `fields` are further fields of the container.
   */
  async startPod(name, { files, folder, ...fields }) {
    const [{ spec }] = await this.pods();
    const { image, securityContext } = spec.containers[0];
    const volumeMounts = [
      { name: 'files', mountPath: folder },
      { name: 'tls', mountPath: '/etc/tidemark/tls' },
    ];
    await this.apply('Pod', name, {
      spec: {
        securityContext: spec.securityContext,
        terminationGracePeriodSeconds: 1,
        enableServiceLinks: false,
        containers: [
          { name, image, securityContext, command: ['sleep', 'infinity'], volumeMounts, ...fields },
        ],
        volumes: [
          { name: 'files', configMap: { name: files } },
          { name: 'tls', secret: { secretName: 'tls', optional: true } },
        ],
      },
    });
    await this.kubectl(`wait pod/${name} --for=condition=Ready --timeout=2m`);
  }

  /**
   * Runs a `tidemark` command, and returns its result. Its pod requests no CPU time. In the container of a
   * broker, it would take that broker's share of a small machine, and cause the pauses that the test
   * measures.
   */
  async tidemark(args) {
    await (this.#commandPod ??= this.#startCommandPod());
    return JSON.parse(await this.kubectl(`exec commands -- tidemark ${args} -o json`));
  }

  async #startCommandPod() {
    const [{ spec }] = await this.list('pods --field-selector metadata.name=tidemark-1');
    const { env } = spec.containers[0];
    await this.startPod('commands', { files: 'tidemark', folder: '/etc/tidemark/release', env });
  }

  /** Requests a page of a pod through the API server. */
  page(pod, port, path) {
    return this.kubectl(`get --raw /api/v1/namespaces/${this.namespace}/pods/${pod}:${port}/proxy${path}`);
  }
}
