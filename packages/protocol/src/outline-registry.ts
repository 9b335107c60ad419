/**
 * Links the descriptors of an outline. The client's build puts this in place of the library's
 * `createFileRegistry`, most of which serves what no outline has: editions, options, extensions,
 * maps, oneofs and default values. A test checks that both give the same descriptors.
 *
 * `@zkl/protocol` itself keeps the library's function, because it may be installed with a later
 * version of the library, whose descriptors have more properties.
 */
import type { DescEnum, DescField, DescFile, DescMessage, DescMethod, DescService } from '@bufbuild/protobuf';

/** Numbers of descriptor.proto. */
const EDITION_PROTO3 = 999;
const PRESENCE_EXPLICIT = 1;
const PRESENCE_IMPLICIT = 2;
const LABEL_REPEATED = 3;
/** Strings, messages and bytes. */
const UNPACKED_TYPES: ReadonlySet<number> = new Set([9, 11, 12]);

/** By the name with a leading dot, as fields and methods refer to them. */
type Types = ReadonlyMap<string, DescEnum | DescMessage>;

interface OutlineRegistry {
  getMessage(typeName: string): DescMessage | undefined;
  getService(typeName: string): DescService | undefined;
}

/** Describes a file that `describeOutline` has written. */
export function createFileRegistry(proto: DescFile['proto']): OutlineRegistry {
  const file: DescFile = {
    kind: 'file',
    proto,
    name: proto.name.replace(/\.proto$/, ''),
    deprecated: false,
    edition: EDITION_PROTO3,
    dependencies: [],
    enums: [],
    messages: [],
    extensions: [],
    services: [],
    toString: () => `file ${proto.name}`,
  };
  file.enums.push(...proto.enumType.map((type) => describeEnum(type, file)));
  file.messages.push(...proto.messageType.map((type) => describeMessage(type, file)));
  const types: Types = new Map([...file.enums, ...file.messages].map((type) => [`.${type.typeName}`, type]));
  for (const message of file.messages) {
    for (const field of message.proto.field) addField(field, message, types);
  }
  file.services.push(...proto.service.map((service) => describeService(service, file, types)));
  return {
    getMessage: (name) => file.messages.find(({ typeName }) => typeName === name),
    getService: (name) => file.services.find(({ typeName }) => typeName === name),
  };
}

function describeEnum(proto: DescEnum['proto'], file: DescFile): DescEnum {
  const typeName = `${file.proto.package}.${proto.name}`;
  const sharedPrefix = `${proto.name.replace(/\B[A-Z]/g, '_$&').toLowerCase()}_`;
  const parent: DescEnum = {
    kind: 'enum',
    proto,
    name: proto.name,
    deprecated: false,
    typeName,
    file,
    parent: undefined,
    open: true,
    sharedPrefix,
    value: {},
    values: [],
    toString: () => `enum ${typeName}`,
  };
  for (const valueProto of proto.value) {
    const { name, number } = valueProto;
    const value = {
      kind: 'enum_value' as const,
      proto: valueProto,
      name,
      deprecated: false,
      parent,
      localName: name.slice(sharedPrefix.length),
      jsonName: name,
      number,
      toString: () => `enum value ${typeName}.${name}`,
    };
    parent.values.push(value);
    parent.value[number] = value;
  }
  return parent;
}

/** The fields are added later, because they may refer to any message. */
function describeMessage(proto: DescMessage['proto'], file: DescFile): DescMessage {
  const typeName = `${file.proto.package}.${proto.name}`;
  return {
    kind: 'message',
    proto,
    name: proto.name,
    deprecated: false,
    typeName,
    file,
    parent: undefined,
    field: {},
    fields: [],
    members: [],
    oneofs: [],
    nestedEnums: [],
    nestedMessages: [],
    nestedExtensions: [],
    toString: () => `message ${typeName}`,
  };
}

function addField(proto: DescField['proto'], parent: DescMessage, types: Types): void {
  const type = types.get(proto.typeName);
  const kind = type?.kind ?? 'scalar';
  const label: number = proto.label;
  const isList = label === LABEL_REPEATED;
  const field = {
    kind: 'field',
    proto,
    name: proto.name,
    deprecated: false,
    parent,
    localName: proto.jsonName,
    jsonName: proto.jsonName,
    number: proto.number,
    fieldKind: isList ? 'list' : kind,
    listKind: isList ? kind : undefined,
    scalar: kind === 'scalar' ? proto.type : undefined,
    enum: kind === 'enum' ? type : undefined,
    message: kind === 'message' ? type : undefined,
    oneof: undefined,
    mapKind: undefined,
    mapKey: undefined,
    presence: proto.proto3Optional || (kind === 'message' && !isList) ? PRESENCE_EXPLICIT : PRESENCE_IMPLICIT,
    packed: isList ? !UNPACKED_TYPES.has(proto.type) : undefined,
    delimitedEncoding: kind === 'message' ? false : undefined,
    utf8Validation: true,
    longAsString: false,
    getDefaultValue: isList ? undefined : () => undefined,
    toString: () => `field ${parent.typeName}.${proto.name}`,
  } as DescField;
  parent.fields.push(field);
  parent.members.push(field);
  parent.field[field.localName] = field;
}

function describeService(proto: DescService['proto'], file: DescFile, types: Types): DescService {
  const typeName = `${file.proto.package}.${proto.name}`;
  const parent: DescService = {
    kind: 'service',
    proto,
    name: proto.name,
    deprecated: false,
    typeName,
    file,
    method: {},
    methods: [],
    toString: () => `service ${typeName}`,
  };
  for (const method of proto.method) addMethod(method, parent, types);
  return parent;
}

function addMethod(proto: DescMethod['proto'], parent: DescService, types: Types): void {
  const method: DescMethod = {
    kind: 'rpc',
    proto,
    name: proto.name,
    deprecated: false,
    parent,
    localName: proto.name.charAt(0).toLowerCase() + proto.name.slice(1),
    methodKind: methodKind(proto),
    input: types.get(proto.inputType) as DescMessage,
    output: types.get(proto.outputType) as DescMessage,
    idempotency: 0,
    toString: () => `rpc ${parent.typeName}.${proto.name}`,
  };
  parent.methods.push(method);
  parent.method[method.localName] = method;
}

function methodKind({ clientStreaming, serverStreaming }: DescMethod['proto']): DescMethod['methodKind'] {
  if (clientStreaming) return serverStreaming ? 'bidi_streaming' : 'client_streaming';
  return serverStreaming ? 'server_streaming' : 'unary';
}
