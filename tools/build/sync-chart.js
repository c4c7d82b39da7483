// Writes the version and the alerts to the Helm chart, and the alerts to the command, because neither can
// read files outside its folder. `--check` only compares.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

const url = (path) => new URL(`../../${path}`, import.meta.url);
const read = (path) => readFileSync(url(path), 'utf8');

const { version } = JSON.parse(read('package.json'));
const alerts = read('deploy/prometheus/alerts.yml');
const files = {
  'deploy/helm/Chart.yaml': read('deploy/helm/Chart.yaml').replace(
    /^(version|appVersion): .*/gm,
    `$1: ${version}`,
  ),
  'deploy/helm/generated/alerts.yml': `# Written by \`make generate\`. Do not edit.\n${alerts}`,
  'packages/cli/src/generated/alert-rules.ts': `// Written by \`make generate\`. Do not edit.\nexport const ALERT_RULES: string = \`${alerts.replace(/[\\`]|\$\{/g, '\\$&')}\`;\n`,
};
for (const [path, text] of Object.entries(files)) {
  if (existsSync(url(path)) && read(path) === text) continue;
  if (process.argv.includes('--check')) {
    process.stderr.write(`${path} is out of date; run make generate\n`);
    process.exitCode = 1;
  } else writeFileSync(url(path), text);
}
