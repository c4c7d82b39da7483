// The thread of `parseProtoFiles`. It looks types up by name, because protobufjs generates code from a schema
// when it resolves one.

import { parentPort, workerData } from 'node:worker_threads';
import protobuf from 'protobufjs';
import type { ProtoField, ProtoMessage } from './proto-schema.ts';

/** Registries do not list these imports as references. */
const WELL_KNOWN = ['any', 'duration', 'empty', 'field_mask', 'struct', 'timestamp', 'wrappers'];
const DECIMAL: ProtoMessage = { isDecimal: true, fields: new Map(), nested: [] };

const root = new protobuf.Root();
const messages = new Map<protobuf.Type, ProtoMessage>();
const enums = new Map<protobuf.Enum, Map<number, string>>();

const typesIn = ({ nestedArray }: protobuf.NamespaceBase): protobuf.Type[] =>
  nestedArray.filter((each) => each instanceof protobuf.Type);

function messageOf(type: protobuf.Type): ProtoMessage {
  const known = messages.get(type);
  if (known !== undefined) return known;
  const message: ProtoMessage = { fields: new Map(), nested: [] };
  messages.set(type, message);
  for (const field of type.fieldsArray) message.fields.set(field.id, fieldOf(type, field));
  message.nested.push(...typesIn(type).map(messageOf));
  return message;
}

function fieldOf(parent: protobuf.Type, field: protobuf.FieldBase): ProtoField {
  const { name, repeated: isRepeated } = field;
  const type = typeNamed(parent, field.type);
  if (!(field instanceof protobuf.MapField)) return { name, isRepeated, type };
  const fields = new Map([
    [1, { name: 'key', isRepeated: false, type: field.keyType }],
    [2, { name: 'value', isRepeated: false, type }],
  ]);
  return { name, isRepeated: true, type: { fields, nested: [] } };
}

function typeNamed(parent: protobuf.Type, name: string): ProtoField['type'] {
  if (Object.hasOwn(protobuf.types.basic, name)) return name;
  if (/^\.?confluent\.type\.Decimal$/.test(name)) return DECIMAL;
  const found = lookUp(parent, name);
  if (found instanceof protobuf.Type) return messageOf(found);
  // The decoder shows the fields of a missing import as they are on the wire.
  if (!(found instanceof protobuf.Enum)) return name;
  if (!enums.has(found))
    enums.set(found, new Map(Object.entries(found.values).map(([text, id]) => [id, text])));
  return enums.get(found)!;
}

/** The innermost scope wins. */
function lookUp(scope: protobuf.NamespaceBase, name: string): protobuf.ReflectionObject | undefined {
  if (name.startsWith('.')) return lookUp(root, name.slice(1));
  let found: protobuf.ReflectionObject | undefined = scope;
  for (const part of name.split('.'))
    found = found instanceof protobuf.Namespace ? found.nested?.[part] : undefined;
  return found ?? (scope.parent === null ? undefined : lookUp(scope.parent, name));
}

/** Returns the package of the file. */
function parseInto(target: protobuf.Root, file: string): protobuf.NamespaceBase {
  const name = protobuf.parse(file, target, { keepCase: true }).package;
  return name === undefined ? target : target.define(name);
}

const files = workerData as readonly string[];
const mainPackage = files.map((file) => parseInto(root, file)).at(-1)!;
const google = root.define('google.protobuf');
for (const name of WELL_KNOWN) {
  const file = new protobuf.Root().addJSON(protobuf.common.get(`google/protobuf/${name}.proto`)!.nested!);
  for (const type of file.define('google.protobuf').nestedArray)
    if (google.get(type.name) === null) google.add(type);
}
// Parses the main file again on its own to find the messages that it declares. `mainPackage` can also contain
// messages from imported files with the same package.
const declared = typesIn(parseInto(new protobuf.Root(), files.at(-1)!));
parentPort!.postMessage(declared.map(({ name }) => messageOf(mainPackage.get(name) as protobuf.Type)));
