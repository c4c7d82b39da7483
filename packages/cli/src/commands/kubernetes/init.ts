// Implements `tidemark kubernetes init`, the init container of a node: writes its properties file. Only this
// container has a token for the Kubernetes API.
import { readFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { CommandContext, CommandIo } from '../../command-context.ts';
import { CommandFailure } from '../../exit.ts';
import { nodeProperties, serviceHosts } from './node-settings.ts';
import { readRelease } from './release.ts';
import { readNodeSubject } from './secrets.ts';

const API_TIMEOUT_MS = 10_000;

export async function initPod(
  { io }: CommandContext,
  [releaseFile, propertiesFile]: readonly string[],
  { serviceAccount }: { readonly serviceAccount: string },
): Promise<undefined> {
  const { node, brokers } = await readRelease(releaseFile!);
  const {
    POD_NAME: name = '',
    POD_IP: podIp = '',
    HOST_IP: hostIp = '',
    POD_RACK: podRack = '',
  } = io.environment;
  const nodeId = Number(/-(\d+)$/.exec(name)?.[1]);
  if (!(nodeId <= brokers || node.voters.includes(nodeId))) {
    throw new CommandFailure(`the pod "${name}" has no Service, because the release has ${brokers} brokers`, {
      hint: 'scale with `helm upgrade --set replicas=N` instead of `kubectl scale`',
    });
  }
  const { rackNodeLabel: label, tlsDirectory } = node;
  const rack =
    podRack !== '' || label === undefined
      ? podRack
      : ((await readNodeLabels(io, serviceAccount))[label] ?? '');
  const subject =
    tlsDirectory === undefined ? '' : readNodeSubject(tlsDirectory, serviceHosts(node, [nodeId]));
  await writeFile(propertiesFile!, nodeProperties(node, { nodeId, podIp, hostIp, rack, subject }));
  io.stderr.write(`node ${nodeId} ${rack === '' ? 'has no rack' : `is in rack ${rack}`}\n`);
}

/**
 * A failure ends the container, and Kubernetes runs it again. Starting without a rack could put all replicas
 * of new topics in one zone.
 */
async function readNodeLabels({ environment }: CommandIo, account: string): Promise<Record<string, string>> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, NODE_NAME: name = '' } = environment;
  try {
    const request = {
      host,
      port,
      path: `/api/v1/nodes/${name}`,
      ca: await readFile(join(account, 'ca.crt')),
      headers: { authorization: `Bearer ${await readFile(join(account, 'token'), 'utf8')}` },
      agent: false,
      signal: AbortSignal.timeout(API_TIMEOUT_MS),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(request, resolve).on('error', reject);
    });
    const body = (await json(response)) as {
      message?: string;
      metadata: { labels?: Record<string, string> };
    };
    if (response.statusCode !== 200) throw new Error(body.message);
    return body.metadata.labels ?? {};
  } catch (cause) {
    throw new CommandFailure(
      `cannot read the zone of the Kubernetes node ${name}: ${(cause as Error).message}`,
      {
        hint: 'allow the pod to reach the Kubernetes API and to get nodes, or set rack.readNode=false',
        cause,
      },
    );
  }
}
