// Adapts the CLI commands that messages suggest to a user who works in a namespace. That user sees names
// without the namespace prefix, and without `--namespace` such a name would refer to another topic or group.

/**
 * The commands that take `--namespace`. The others concern the whole cluster: a restart check must not
 * overlook the partitions of other namespaces.
 */
export const NAMESPACED_COMMANDS = {
  simple: ['produce', 'consume', 'verify'],
  withSubcommands: [
    'topic',
    'message',
    'group',
    'queue',
    'dlq',
    'schedule',
    'transaction',
    'outbox',
    'bench',
  ],
} as const;

const { simple, withSubcommands } = NAMESPACED_COMMANDS;
const COMMAND = new RegExp(`\\btidemark (${simple.join('|')}|(${withSubcommands.join('|')}) [a-z-]+)`, 'g');

/** Adds `--namespace` to the commands in a text that has short names. */
export const withNamespaceFlag = (namespace: string | undefined, text: string): string =>
  namespace === undefined ? text : text.replace(COMMAND, (command) => `${command} --namespace ${namespace}`);
