// Writes docs/reference/openapi.json from the routes and the protos. With `--check`, it writes nothing, and
// exits with 1 if the file is out of date.

import { readFileSync, writeFileSync } from 'node:fs';
import { connectCalls } from './connect-calls.ts';
import { PARAMETERS, SHORT_PATH_SCHEMAS, shortPaths } from './short-paths.ts';

const FILE = new URL('../../../../../docs/reference/openapi.json', import.meta.url);

const connect = connectCalls();
const document = {
  openapi: '3.1.0',
  info: {
    title: 'Tidemark',
    version: 'v1',
    description:
      'The HTTP API of Tidemark. `make generate` writes this file, and docs/reference/http.md has the rules.',
    license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
  },
  servers: [{ url: 'http://127.0.0.1:19290', description: 'The first broker of deploy/docker-compose.yml' }],
  security: [{}, { password: [] }, { token: [] }],
  paths: { ...shortPaths(), ...connect.paths },
  components: {
    securitySchemes: {
      password: { type: 'http', scheme: 'basic' },
      token: { type: 'http', scheme: 'bearer' },
    },
    parameters: PARAMETERS,
    schemas: { ...SHORT_PATH_SCHEMAS, ...connect.schemas },
  },
};
const generated = `${JSON.stringify(document, null, 2)}\n`;

if (!process.argv.includes('--check')) writeFileSync(FILE, generated);
else if (generated !== readFileSync(FILE, 'utf8')) {
  process.stderr.write('docs/reference/openapi.json is out of date. Run `make generate`.\n');
  process.exitCode = 1;
}
