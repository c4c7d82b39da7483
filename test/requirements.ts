// Skips a test if the machine lacks something. The reporter prints the reason at the end of the run.
import type { Context } from 'mocha';

/** Completes "needs ...". `.ci/run` installs the programs. */
const REQUIREMENTS = {
  cc: 'a C compiler: apt-get install gcc libc6-dev',
  chromium: 'Chromium or Chrome: apt-get install chromium fonts-liberation',
  curl: 'curl 7.82 or newer with HTTP/2: apt-get install curl',
  'docs-tools': 'Python 3.11, Go 1.26 and the generators of the site: make docs-tools',
  helm: 'Helm: micromamba install -c conda-forge kubernetes-helm, or see https://helm.sh/docs/intro/install',
  jq: 'curl 7.82 and jq: apt-get install curl jq',
  kcat: 'kcat: apt-get install kcat',
  'kafka-python': 'kafka-python: apt-get install python3-kafka',
  'client-tools': 'Python 3.11, Go 1.26 and their gRPC packages: make client-tools',
  minio: 'MinIO: micromamba install -c conda-forge minio-server',
  nginx: 'Linux, and nginx on the PATH: apt-get install nginx',
  'own-minio': 'a store that it can control: unset TEST_S3_BUCKET',
  pgbouncer: 'PgBouncer on the PATH: apt-get install pgbouncer',
  postgresql: 'PostgreSQL: apt-get install postgresql',
  ps: 'ps: apt-get install procps',
  linux: 'Linux',
  'ephemeral-ports': 'Linux with net.ipv4.ip_local_port_range above 12000',
};

/**
 * Call this in a test or in `before`. Throws without the tag `@extended`, even if nothing is missing, because
 * `make test` must run anywhere.
 */
export function needs(context: Context, requirement: keyof typeof REQUIREMENTS, isMet: boolean): void {
  const test = context.test!;
  if (!test.fullTitle().includes('@extended')) {
    throw new Error(`the test needs ${requirement}: add @extended to its title`);
  }
  if (isMet) return;
  const title = ('type' in test && test.type === 'test' ? test : test.parent!).fullTitle();
  context['skipReason'] = `${title}: needs ${REQUIREMENTS[requirement]}`;
  context.skip();
}
