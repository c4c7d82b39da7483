// Reads the variables of the `apache/kafka` image: `KAFKA_` and the name of a setting, and `CLUSTER_ID`. The
// prefix is also used by Kafka's scripts, by client applications and by Kubernetes, so an unknown variable is
// an error only if it could affect security or durability.

import { specOf, type ConfigKeys, type RawSetting, type IgnoredSetting } from '../config.ts';
import { configNameOf, isKubernetesServiceVariable } from '../environment.ts';
import type { ConfigProblem, ConfigSource } from '../problem.ts';

/** Matches the variables that show that the environment is meant for a broker rather than for a client. */
const OF_A_BROKER =
  /^KAFKA_(PROCESS_ROLES|NODE_ID|BROKER_ID|(ADVERTISED_)?LISTENERS|CONTROLLER_(QUORUM|LISTENER)_\w+)$/;
const OF_THE_JVM = /^KAFKA_(\w+_)?(OPTS|LOG4J_\w+|JMX_\w+|VERSION|HOME)$/;
const IS_CRITICAL =
  /(^|\.)(ssl|sasl|security|super|principals?|acls?|password|authori[sz]er|listeners?|retention|replicas?|replication|insync|isr|flush|unclean|cleanup|dirs?|zookeeper)(\.|$)/;

export function kafkaVariables(table: ConfigKeys, environment: Readonly<Record<string, string | undefined>>) {
  const variables = Object.keys(environment).sort();
  const isOfBroker = variables.some((variable) => OF_A_BROKER.test(variable));
  const given: RawSetting[] = [];
  const ignored: IgnoredSetting[] = [];
  const problems: ConfigProblem[] = [];
  for (const variable of variables) {
    const value = environment[variable];
    const name = variable === 'CLUSTER_ID' && isOfBroker ? 'cluster.id' : configNameOf(variable, 'KAFKA_');
    if (name === undefined || value === undefined) continue;
    const source: ConfigSource = { kind: 'environment', where: `environment variable ${variable}` };
    if (specOf(table, name) !== undefined) given.push({ name, value, source });
    else if (OF_THE_JVM.test(variable)) {
      if (isOfBroker && /java\.security\.(auth|krb5)/.test(value)) {
        const cause = 'configures JAAS or Kerberos, which are not supported';
        const remedy =
          'Remove it, and create users with `tidemark user create` (docs/operations/security.md).';
        problems.push({ name: variable, value: undefined, source, cause, remedy });
      } else ignored.push({ name: variable, source, reason: 'It belongs to Kafka’s scripts or the JVM.' });
    } else if (isKubernetesServiceVariable(variable)) continue;
    // An unknown variable that could affect security or durability is passed on, so that validation rejects
    // it as an unknown setting.
    else if (isOfBroker && IS_CRITICAL.test(name)) given.push({ name, value, source });
    else ignored.push({ name: variable, source, reason: 'It is not a broker setting.' });
  }
  return { given, ignored, problems };
}
