// The API references. Those of Go and gRPC are pages of the site. The others have their own layout and
// search.
import { execFile } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { ROOT } from './pages.js';

const PYTHON_MODULES = ['', '.aio', '.testing', '.pytest_plugin', '.otel'].map((name) => `tidemark${name}`);

async function run(program, args, variables = {}) {
  await promisify(execFile)(program, args, { cwd: ROOT, env: { ...process.env, ...variables } });
}

export function writeGoReference(pages) {
  return run('go', ['run', 'tools/site/go-reference.go', 'clients/go', `${pages}/api/go`]);
}

export async function writeStandaloneReferences(site, base) {
  const copy = (from, name) => cpSync(ROOT + from, `${site}/api/http/${name}`);
  copy('tools/site/http-reference.html', 'index.html');
  copy('docs/reference/openapi.json', 'openapi.json');
  for (const name of ['swagger-ui-bundle.js', 'swagger-ui.css', 'LICENSE', 'NOTICE'])
    copy(`tools/site/node_modules/swagger-ui-dist/${name}`, name);

  // The command line of TypeDoc cannot set links.
  const options = `${site}/../typedoc.json`;
  const navigationLinks = { 'All documentation': base };
  writeFileSync(options, JSON.stringify({ extends: `${ROOT}tools/build/typedoc.json`, navigationLinks }));
  const pdoc = [
    '-m',
    'pdoc',
    '--no-show-source',
    '--favicon',
    `${base}icon.svg`,
    '--template-directory',
    'tools/site/pdoc',
  ];
  await Promise.all([
    run(process.execPath, [
      'node_modules/typedoc/bin/typedoc',
      '--options',
      options,
      '--out',
      `${site}/api/node`,
    ]),
    run(
      'tools/site/node_modules/.venv/bin/python',
      [...pdoc, '--output-directory', `${site}/api/python`, ...PYTHON_MODULES],
      { PYTHONPATH: 'clients/python/src', PYTHONDONTWRITEBYTECODE: '1', SITE_BASE: base },
    ),
  ]);
}
