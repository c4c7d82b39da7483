// Three brokers with TLS and passwords, and the proxies of deploy/proxies in front of them. Only addresses,
// ports and folders are replaced in those files. The brokers share their ports on three loopback addresses,
// which needs Linux.
import { spawn, spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { RunContext } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { Authority, type Identity } from '../integration/certificates.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../integration/cluster.ts';
import { HTTP_ENABLED } from '../integration/http/http-client.ts';
import { PASSWORD, ProxyClient } from './proxy-client.ts';

/** The first file is the last argument. */
export const PROXIES: Readonly<Record<string, { readonly files: string[]; readonly args: string[] }>> = {
  nginx: {
    files: ['nginx.conf'],
    args: [
      '-e',
      'stderr',
      '-p',
      '.',
      '-g',
      'daemon off; master_process off; pid nginx.pid; user daemon; error_log stderr;',
      '-c',
    ],
  },
  haproxy: { files: ['haproxy.cfg'], args: ['-db', '-f'] },
  traefik: { files: ['traefik/traefik.yml', 'traefik/routes.yml'], args: ['--configfile'] },
  envoy: {
    files: ['envoy.yaml'],
    args: ['--concurrency', '1', '--disable-hot-restart', '-l', 'error', '-c'],
  },
};

export interface ProxiedCluster {
  readonly cluster: Cluster;
  readonly clients: readonly ProxyClient[];
  /** The listeners to which the proxies connect. */
  readonly upstreams: readonly (Identity & { readonly host: string; readonly port: number })[];
}

export interface ProxiedClusterOptions {
  /** They override the settings of all nodes. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The default is a new temporary folder, which is kept for its logs. */
  readonly folder?: string;
}

/** Each proxy has a user with its name, and writes its log to a file in the temporary folder. */
export async function startProxiedCluster(
  names: readonly string[],
  { defer }: Pick<RunContext, 'defer'>,
  { settings: given, folder = mkdtempSync(join(tmpdir(), 'proxies-')) }: ProxiedClusterOptions = {},
): Promise<ProxiedCluster> {
  const authority = new Authority(folder, 'authority');
  const proxy = authority.issue({ commonName: 'front', names: ['localhost', '127.0.0.1'] });
  copyFileSync(authority.file, join(folder, 'ca.pem'));
  copyFileSync(proxy.certificate, join(folder, 'proxy.crt'));
  copyFileSync(proxy.key, join(folder, 'proxy.key'));

  const [tlsPort, httpPort, ...free] = await freePorts(8 + names.length);
  const nodes = [1, 2, 3].map((id) => {
    const host = `127.0.1.${id}`;
    const ports = { CLIENT: free.pop()!, PEER: free.pop()! };
    const { certificate, key } = authority.issue({
      commonName: `node${id}`,
      names: [`node${id}`, 'tidemark', host],
    });
    const settings = {
      listeners: `CLIENT://127.0.0.1:${ports.CLIENT},PEER://127.0.0.1:${ports.PEER},CLIENT_TLS://${host}:${tlsPort},HTTP://${host}:${httpPort}`,
      'listener.security.protocol.map': 'CLIENT_TLS:SASL_SSL',
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
      'trusted.proxies': '127.0.0.1',
      ...HTTP_ENABLED,
      ...given,
    };
    return { id, ports, settings, upstream: { host, port: tlsPort!, certificate, key } };
  });
  const cluster = await Cluster.start({ nodes, settings: ONLY_KILLS_FAIL_OVER });
  defer(() => cluster.dispose());

  writeFileSync(join(folder, 'password'), PASSWORD);
  const clients: ProxyClient[] = [];
  for (const name of names) {
    await runCommand(cluster, 'user', 'create', name, '--password-file', join(folder, 'password'));
    const { files, args } = PROXIES[name]!;
    const port = free.pop()!;
    const ports: Record<string, number | undefined> = { 9290: tlsPort, 9292: httpPort, 9443: port };
    for (const file of files) {
      const text = readFileSync(new URL(`../../deploy/proxies/${file}`, import.meta.url), 'utf8')
        .replaceAll(/node(\d)(?=:9290|, port_value)/g, '127.0.1.$1')
        .replaceAll('0.0.0.0', '127.0.0.1')
        .replaceAll(/\b(9290|9292|9443)\b/g, (usual) => `${ports[usual]}`)
        .replaceAll(/\/run\/tls|\/etc\/traefik/g, folder)
        .replace('http {', `http { ${NGINX_FOLDERS}`);
      writeFileSync(join(folder, basename(file)), name === 'nginx' ? forInstalledNginx(text) : text);
    }
    const log = openSync(join(folder, `${name}.log`), 'w');
    const child = spawn(name, [...args, join(folder, basename(files[0]!))], {
      cwd: folder,
      stdio: ['ignore', log, log],
    });
    const client = new ProxyClient(name, port, readFileSync(authority.file));
    clients.push(client);
    defer(() => {
      client.close();
      child.kill('SIGKILL');
    });
  }
  return { cluster, clients, upstreams: nodes.map(({ upstream }) => upstream) };
}

/** Follows the file's comment for versions before 1.25.1, such as that of Debian 12. */
function forInstalledNginx(text: string): string {
  const version = /nginx\/([\d.]+)/.exec(spawnSync('nginx', ['-v'], { encoding: 'utf8' }).stderr)![1]!;
  if (version.localeCompare('1.25.1', 'en', { numeric: true }) >= 0) return text;
  return text.replace('http2 on;', '').replace(' ssl so_keepalive', ' ssl http2 so_keepalive');
}

export async function runCommand(cluster: Cluster, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await cluster.cli(args);
  if (code !== 0) throw new Error(stderr);
}

/** nginx creates these folders at its start, by default where only root can. */
const NGINX_FOLDERS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  .map((name) => `${name}_temp_path nginx;`)
  .join(' ');
