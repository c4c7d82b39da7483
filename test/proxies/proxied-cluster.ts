// Three brokers with TLS and passwords, and the proxies of deploy/proxies in front of them. Only addresses,
// ports and folders are replaced in those files. The brokers share their ports on three loopback addresses,
// which needs Linux.
import { spawn } from 'node:child_process';
import { copyFileSync, mkdtempSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { RunContext } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { Authority } from '../integration/certificates.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../integration/cluster.ts';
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
}

/** Each proxy has a user with its name, and writes its log to a file in the temporary folder. */
export async function startProxiedCluster(
  names: readonly string[],
  { defer }: RunContext,
): Promise<ProxiedCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'proxies-'));
  const authority = new Authority(folder, 'authority');
  const proxy = authority.issue({ commonName: 'front', names: ['localhost'] });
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
    };
    return { id, ports, settings };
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
      writeFileSync(join(folder, basename(file)), text);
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
  return { cluster, clients };
}

export async function runCommand(cluster: Cluster, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await cluster.cli(args);
  if (code !== 0) throw new Error(stderr);
}

/** nginx creates these folders at its start, by default where only root can. */
const NGINX_FOLDERS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  .map((name) => `${name}_temp_path nginx;`)
  .join(' ');
