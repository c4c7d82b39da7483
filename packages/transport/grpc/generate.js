// Generates from proto/: the message types of the public API (packages/foundation/messages), and the service
// definitions, the numbers for hand-written codecs and the descriptor set (packages/transport/grpc), which
// the process loads and serves through reflection. With `--check`, writes nothing and exits with code 1 if
// the committed files are outdated.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync, existsSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import protobuf from 'protobufjs';

const root = new URL('../../..', import.meta.url).pathname;
const out = mkdtempSync(join(tmpdir(), 'tidemark-proto-'));
const committed = join(root, 'packages/transport/grpc/src/generated');
const messagesFile = join(root, 'packages/foundation/messages/src/generated/messages.ts');
const bin = (name) => join(root, 'node_modules/.bin', name);

function files(dir) {
  return existsSync(dir)
    ? readdirSync(dir, { recursive: true })
        .map(String)
        .filter((f) => statSync(join(dir, f)).isFile())
        .sort()
    : [];
}

/**
 * Joins the message types of both packages into one module, without dependencies. Their files are removed,
 * and the service definitions import the module instead.
 */
function joinMessages() {
  const folder = join(out, 'tidemark');
  const parts = new Map();
  for (const name of files(folder)) {
    const file = join(folder, name);
    const text = readFileSync(file, 'utf8').replaceAll('number | string | Long', 'number');
    if (/@grpc\/grpc-js/.test(text)) {
      const definition = text
        .replaceAll(/from '[./]+tidemark\/[\w/]+.ts'/g, "from '@tidemark/messages'")
        .replace(/export interface \w+Client extends grpc.Client \{.*?\n\}\n\n/s, '');
      writeFileSync(file, definition);
    } else {
      const body = text
        .replaceAll(/^(\/\/ Original file|import ).*\n/gm, '')
        .replaceAll(/_tidemark_(internal_)?v1_/g, '')
        .replaceAll(/\(Buffer[^)]*\)/g, '(Uint8Array)');
      const type = basename(name, '.ts');
      if (parts.has(type))
        throw new Error(`both proto packages have a type ${type}; rename the internal one`);
      parts.set(type, body.trim());
      rmSync(file);
    }
  }
  return `// Generated from proto/tidemark by packages/transport/grpc/generate.js; do not edit.\n\n${[...parts.values()].join('\n\n')}\n`;
}

/**
 * Returns a module with the numbers that the hand-written codecs use: `NAMEField` has those of a message's
 * fields, and `NAMEValue` those of an enum. It has only the imported ones, because clients load it, too.
 */
function wireNumbers(protoRoot) {
  const sources = join(committed, '..');
  const names = files(sources).flatMap((file) => {
    const text = readFileSync(join(sources, file), 'utf8');
    return /import \{([^}]*)\} from '[./]+generated\/wire-numbers.ts'/.exec(text)?.[1].match(/\w+/g) ?? [];
  });
  const tables = [...new Set(names)].sort().map((name) => {
    const typeName = name.replace(/(Field|Value)$/, '');
    const type = ['v1', 'internal.v1']
      .map((version) => protoRoot.lookup(`tidemark.${version}`).get(typeName))
      .find((each) => each !== null);
    if (type === undefined) throw new Error(`a codec imports ${name}, but proto/ has no type ${typeName}`);
    const numbers = type.fieldsArray?.map((field) => [field.name, field.id]) ?? Object.entries(type.values);
    const lines = numbers.map(([key, number]) => `  ${key}: ${number},\n`);
    return `export const ${name} = {\n${lines.join('')}} as const;\n`;
  });
  return `// Generated from proto/ by packages/transport/grpc/generate.js; do not edit.\n\n${tables.join('\n')}`;
}

try {
  const protos = files(join(root, 'proto')).filter((f) => f.endsWith('.proto'));
  execFileSync(
    bin('proto-loader-gen-types'),
    [
      '--longs=Number',
      '--enums=String',
      '--defaults',
      '--oneofs',
      '--arrays',
      '--grpcLib=@grpc/grpc-js',
      '--importFileExtension=.ts',
      '--inputTemplate=%s',
      '--outputTemplate=%sOutput',
      `--outDir=${out}`,
      '-I',
      join(root, 'proto'),
      '--',
      ...protos,
    ],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  );
  for (const entry of readdirSync(out)) if (entry.endsWith('.ts')) rmSync(join(out, entry));
  for (const file of files(out)) {
    const text = readFileSync(join(out, file), 'utf8');
    writeFileSync(join(out, file), text.replaceAll(root, ''));
  }
  const messages = joinMessages();
  const set = join(out, 'set.binpb');
  execFileSync(bin('buf'), ['build', join(root, 'proto'), '--exclude-source-info', '-o', set]);
  const base64 = readFileSync(set)
    .toString('base64')
    .replace(/(.{1,110})/g, '$1\n');
  rmSync(set);
  writeFileSync(
    join(out, 'descriptor-set.ts'),
    `// Generated from proto/ by packages/transport/grpc/generate.js; do not edit.\n\n/** A google.protobuf.FileDescriptorSet of every .proto file, base64. */\nexport const descriptorSetBase64 = \`\n${base64}\`;\n`,
  );
  // Reflection serves the descriptors as protoc writes them. The process itself loads this JSON form with
  // camelCase names.
  const protoRoot = new protobuf.Root();
  protoRoot.resolvePath = (origin, target) => join(root, 'proto', target);
  protoRoot.loadSync(protos, { keepCase: false });
  writeFileSync(join(out, 'wire-numbers.ts'), wireNumbers(protoRoot));
  const json = JSON.stringify(protoRoot.toJSON());
  writeFileSync(
    join(out, 'root-json.ts'),
    `// Generated from proto/ by packages/transport/grpc/generate.js; do not edit.\n\n/** Every message and service, as protobufjs writes a root. */\nexport const rootJson = ${JSON.stringify(json)};\n`,
  );
  if (process.argv.includes('--check')) {
    const same =
      readFileSync(messagesFile, 'utf8') === messages &&
      files(out).join() === files(committed).join() &&
      files(out).every((f) => readFileSync(join(out, f)).equals(readFileSync(join(committed, f))));
    if (!same) {
      process.stderr.write('the generated files are out of date with proto/; run: make generate\n');
      process.exitCode = 1;
    }
  } else {
    writeFileSync(messagesFile, messages);
    rmSync(committed, { recursive: true, force: true });
    execFileSync('cp', ['-r', out, committed]);
  }
} finally {
  rmSync(out, { recursive: true, force: true });
}
