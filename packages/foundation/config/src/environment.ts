// Maps settings to environment variables, like Kafka's Docker images but with the prefix `TIDEMARK_`. In
// names, `.` becomes `_`, `_` becomes `__` and `-` becomes `___`. `<NAME>_FILE` is the path of a file that
// contains a secret.

const ENVIRONMENT_PREFIX = 'TIDEMARK_';

/** `log.segment.bytes` -> `TIDEMARK_LOG_SEGMENT_BYTES`. */
export function environmentName(configName: string): string {
  const body = configName.replaceAll(/[._-]/g, (character) =>
    character === '.' ? '_' : character === '_' ? '__' : '___',
  );
  return ENVIRONMENT_PREFIX + body.toUpperCase();
}

/** The inverse of `environmentName`. Undefined for variables without the prefix. */
export function configNameOf(variable: string, prefix = ENVIRONMENT_PREFIX): string | undefined {
  if (!variable.startsWith(prefix)) return undefined;
  return variable
    .slice(prefix.length)
    .toLowerCase()
    .replaceAll(/_{1,3}/g, (run) => (run.length === 1 ? '.' : run.length === 2 ? '_' : '-'));
}

/**
 * Kubernetes adds variables for every Service to the environment of each pod, such as
 * `TIDEMARK_PORT=tcp://...` for a Service named `tidemark`, or `KAFKA_PORT` for one named `kafka`. These
 * variables are not settings and must not prevent a node from starting.
 */
export function isKubernetesServiceVariable(variable: string): boolean {
  return /^(TIDEMARK|KAFKA)_([A-Z0-9_]+_)?(SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)|PORT(_\d+_(TCP|UDP|SCTP)(_(ADDR|PORT|PROTO))?)?)$/.test(
    variable,
  );
}
