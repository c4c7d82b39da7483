// Finds certificates that expire soon, are not valid, or could not be replaced.

import { groupBy } from '@tidemark/core';
import { listed, type HealthInputs, type HealthReason } from './health-reason.ts';
import type { CertificateValidity } from './node-report.ts';

/**
 * The health check warns this long before a certificate expires. Tools usually renew certificates 30 days
 * ahead, so the warning means that renewal has failed.
 */
export const CERTIFICATE_WARNING_MS = 21 * 86_400_000;

const ROLES = {
  node: {
    subject: 'the certificate',
    remedy:
      'renew it with your own authority or in the folder of `cluster init`, and copy the files to the host; no restart is needed',
    command: 'tidemark cluster renew-certificates',
  },
  authority: {
    subject: 'the certificate authority',
    remedy:
      'add a new authority to the truststores of all nodes and clients, and then renew the certificates with it (docs/operations/security.md)',
    command: '',
  },
} as const;

export function certificateReasons({ reports = [] }: HealthInputs): HealthReason[] {
  const listeners = reports.flatMap((report) =>
    report.listeners.map((listener) => ({ ...report, ...listener })),
  );
  const problems = listeners.flatMap(({ nodeId, name, wallMs, certificates }) =>
    certificates.flatMap((certificate) => {
      const problem = validityProblem(certificate, wallMs);
      return problem === undefined ? [] : [{ nodeId, name, role: certificate.role, ...problem }];
    }),
  );
  const expiring = [...groupBy(problems, ({ role, state }) => `${role} ${state}`).values()].map(
    (found): HealthReason => {
      const [{ role, state, severity }] = found;
      const nodes = listed('node', [...new Set(found.map(({ nodeId }) => nodeId))]);
      const names = [...new Set(found.map(({ name }) => name))].join(', ');
      return {
        severity,
        what: 'expiring-certificates',
        detail: `${ROLES[role].subject} of ${nodes} (${names}) ${state}`,
        remedy: ROLES[role].remedy,
        command: ROLES[role].command,
      };
    },
  );
  const unloaded = groupBy(
    listeners.filter(({ reloadError }) => reloadError !== ''),
    ({ nodeId }) => nodeId,
  );
  return [
    ...expiring,
    ...[...unloaded].map(([nodeId, [{ reloadError }]]): HealthReason => ({
      severity: 'warning',
      what: 'unloaded-certificates',
      detail: `node ${nodeId} cannot load its certificate files, and keeps using the previous ones: ${reloadError}`,
      remedy: 'correct the files before you restart the node, because it would not start with them',
      command: '',
    })),
  ];
}

function validityProblem(
  { validFromMs, validToMs }: CertificateValidity,
  nowMs: number,
): { readonly severity: HealthReason['severity']; readonly state: string } | undefined {
  if (nowMs > validToMs)
    return { severity: 'critical', state: `expired at ${minute(validToMs)}, so new connections fail` };
  if (nowMs < validFromMs)
    return {
      severity: 'critical',
      state: `is not valid before ${minute(validFromMs)}, so new connections fail`,
    };
  if (validToMs - nowMs > CERTIFICATE_WARNING_MS) return undefined;
  return { severity: 'warning', state: `expires at ${minute(validToMs)}` };
}

const minute = (wallMs: number): string =>
  `${new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
