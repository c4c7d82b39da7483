// The text that shows how an application connects, for each kind of client. Its parts can be used as they
// are.
import { isTls } from '@tidemark/config';
import type { Application, PasswordListener, PasswordListeners } from '@tidemark/operations';

interface Login {
  readonly user: string;
  /** Undefined if the user has kept its password, which the cluster does not know. */
  readonly password: string | undefined;
  readonly mechanism: string;
  /** Path of the CA certificate. Undefined if the system already trusts the brokers' certificates. */
  readonly authorityFile: string | undefined;
}

type Settings = Readonly<Record<string, string | undefined>>;

const defined = (settings: Settings) =>
  Object.entries(settings).flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const]));
const escaped = (value: string): string => value.replaceAll(/['\\]/g, '\\$&');
/** Returns a string literal for Python or Go. */
const quoted = (value: string): string => JSON.stringify(value);
const first = (names: readonly string[], line: (name: string) => string) => names.slice(0, 1).map(line);
const section = (title: string, lines: readonly string[]): string =>
  `${[`${title}:`, ...lines].join('\n  ')}\n`;

/** The settings of the Node client. */
export function clientConfig({ protocol }: PasswordListener, login: Login): Settings {
  return {
    'security.protocol': protocol,
    'ssl.truststore.location': isTls(protocol) ? login.authorityFile : undefined,
    'sasl.mechanism': login.mechanism,
    'sasl.username': login.user,
    'sasl.password': login.password,
  };
}

export function connectionExamples(
  { grpc, kafka }: PasswordListeners,
  login: Login,
  application: Application,
): readonly string[] {
  const shown = { ...login, password: login.password ?? 'PASSWORD' };
  return [
    ...(login.authorityFile === undefined
      ? []
      : [`Give the application a copy of ${login.authorityFile}.\n`]),
    ...(grpc === undefined ? [] : [nodeExample(grpc, shown, application)]),
    // A broker accepts the password in a header only over TLS.
    ...(grpc !== undefined && isTls(grpc.protocol)
      ? [pythonExample(grpc, shown, application), goExample(grpc, shown), grpcExample(grpc, login)]
      : []),
    ...(kafka === undefined ? [] : kafkaExamples(kafka, shown)),
  ];
}

function nodeExample(
  listener: PasswordListener,
  login: Login,
  { produce, consume, groups, addJobs, work }: Application,
): string {
  return section('Node.js', [
    "import { connect } from '@tidemark/client';",
    `const tidemark = connect('${listener.addresses.join()}', {`,
    '  config: {',
    ...defined(clientConfig(listener, login)).map(([name, value]) => `    '${name}': '${escaped(value)}',`),
    '  },',
    '});',
    ...first(produce, (name) => `await tidemark.topic('${name}').send('a record');`),
    ...first(addJobs, (name) => `await tidemark.queue('${name}').add('a job');`),
    ...first(
      consume,
      (name) => `tidemark.topic('${name}').process('${groups[0]!}', (event) => console.log(event.data));`,
    ),
    ...first(work, (name) => `tidemark.queue('${name}').process((job) => console.log(job.data));`),
  ]);
}

function pythonExample(
  { addresses }: PasswordListener,
  { user, password, authorityFile }: Login,
  { produce, consume, groups, addJobs, work }: Application,
): string {
  const lines = [
    'Python:',
    'import tidemark',
    'client = tidemark.connect(',
    `    ${quoted(addresses.join())},`,
    ...defined({ ca_file: authorityFile, user, password }).map(
      ([name, value]) => `    ${name}=${quoted(value)},`,
    ),
    ')',
    ...first(produce, (name) => `client.topic("${name}").send("a record")`),
    ...first(addJobs, (name) => `client.queue("${name}").add("a job")`),
    ...first(
      consume,
      (name) => `client.topic("${name}").process(${quoted(groups[0]!)}, lambda record: print(record.data))`,
    ),
    ...first(work, (name) => `client.queue("${name}").process(lambda job: print(job.data))`),
    ...first([...consume, ...work], () => 'client.run()'),
  ];
  // Python would refuse a copy of indented lines.
  return `${lines.join('\n')}\n`;
}

function goExample({ addresses }: PasswordListener, { user, password, authorityFile }: Login): string {
  return section('Go', [
    `client, err := tidemark.Connect(${quoted(addresses.join())}, &tidemark.ClientOptions{`,
    ...defined({ CAFile: authorityFile, User: user, Password: password }).map(
      ([name, value]) => `    ${name}: ${quoted(value)},`,
    ),
    '})',
  ]);
}

function grpcExample({ addresses }: PasswordListener, { user, password, authorityFile }: Login): string {
  const value = password === undefined ? `<${user}:PASSWORD in Base64>` : btoa(`${user}:${password}`);
  return section('gRPC in any language', [
    `addresses  ${addresses.join()}`,
    `TLS roots  ${authorityFile ?? 'those of the system'}`,
    `metadata   authorization: Basic ${value}`,
  ]);
}

function kafkaExamples(listener: PasswordListener, login: Login): readonly string[] {
  const { user, password, mechanism } = login;
  const authority = isTls(listener.protocol) ? login.authorityFile : undefined;
  const shared = {
    'bootstrap.servers': listener.addresses.join(),
    'security.protocol': listener.protocol,
    'sasl.mechanism': mechanism,
  };
  const properties = (settings: Settings) =>
    defined({ ...shared, ...settings }).map((pair) => pair.join('='));
  return [
    section(
      'Kafka clients for Java',
      properties({
        'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`,
        'ssl.truststore.type': authority && 'PEM',
        'ssl.truststore.location': authority && escaped(authority),
      }),
    ),
    section(
      'Kafka clients with librdkafka',
      properties({ 'sasl.username': user, 'sasl.password': password, 'ssl.ca.location': authority }),
    ),
  ];
}
