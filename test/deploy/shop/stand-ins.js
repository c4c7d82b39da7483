// Replaces the official images of Python, Go and PostgreSQL on a machine that cannot pull them. The stand-ins
// add Debian's packages, and the Go of this machine, to the Debian image that Tidemark's own is built on.
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../compose/steps.js';

const BASE = 'FROM node:24-bookworm-slim';
const install = (name) =>
  `RUN apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends ${name}`;

const PYTHON = `${BASE}
${install('python3-venv')}
RUN python3 -m venv /venv
ENV PATH=/venv/bin:$PATH PIP_CERT=/etc/ssl/certs/ca-certificates.crt`;

const GO = `${BASE}
COPY . /usr/local/go
ENV PATH=/usr/local/go/bin:$PATH GOPATH=/go`;

const START_POSTGRES = [
  'if [ ! -e $PGDATA/PG_VERSION ]; then',
  'echo $POSTGRES_PASSWORD > /tmp/password;',
  'initdb -E UTF8 -U $POSTGRES_USER --pwfile=/tmp/password;',
  'echo host all all all scram-sha-256 >> $PGDATA/pg_hba.conf;',
  'echo CREATE DATABASE $POSTGRES_USER | postgres --single postgres;',
  'fi; exec postgres -h 0.0.0.0',
];
const POSTGRES = `${BASE}
${install('postgresql-15')}
ENV PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/data
RUN install -d -o postgres -m 700 $PGDATA
USER postgres
CMD ${JSON.stringify(['sh', '-ec', START_POSTGRES.join(' ')])}`;

/** Builds the images, which stay for later runs. Returns a compose file that makes the shop use them. */
export async function buildStandIns(signal) {
  const build = async (name, input, ...source) => {
    const image = `tidemark-stand-in:${name}`;
    await run(['docker', 'build', '-t', image, ...source], { signal, input });
    return image;
  };
  const { stdout: goRoot } = await run(['go', 'env', 'GOROOT'], { signal });
  const [python, go, postgres] = await Promise.all([
    build('python', PYTHON, '-'),
    build('go', GO, '-f', '-', goRoot.trim()),
    build('postgres', POSTGRES, '-'),
  ]);
  const services = {
    web: { build: { args: { PYTHON: python } } },
    billing: { build: { args: { GO: go } } },
    postgres: { image: postgres },
  };
  const file = join(tmpdir(), 'stand-ins.json');
  writeFileSync(file, JSON.stringify({ services }));
  return file;
}
