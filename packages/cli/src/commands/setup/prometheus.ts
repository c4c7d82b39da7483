// The configuration for Prometheus in a cluster's folder. The targets have a file of their own, so a change
// of the hosts keeps the operator's edits, and Prometheus picks it up without a reload.
import { ALERT_RULES } from '../../generated/alert-rules.ts';
import { PROMETHEUS_FOLDER, type Files } from './cluster-folder.ts';
import { PORTS, type Host } from './compose-file.ts';

const CONFIGURATION = `\
# Scrapes all nodes of a Tidemark cluster. See docs/operations/production.md#monitor-the-cluster.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: tidemark # The alerts use this name.
    file_sd_configs:
      - files: [targets.yml]
`;

export const prometheusFiles: Files = {
  [`${PROMETHEUS_FOLDER}/prometheus.yml`]: CONFIGURATION,
  [`${PROMETHEUS_FOLDER}/alerts.yml`]: ALERT_RULES,
};

export const prometheusTargets = (hosts: readonly Host[]): Files => ({
  [`${PROMETHEUS_FOLDER}/targets.yml`]: `\
# The commands that add or replace hosts rewrite this file.
- targets: [${hosts.map(({ name }) => `'${name}:${PORTS.HTTP}'`).join(', ')}]
`,
});
