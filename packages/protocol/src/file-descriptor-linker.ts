/**
 * The library's `createFileRegistry` also handles editions, extensions, maps, options and defaults,
 * which no outline has and no bundler can remove. A test requires equal descriptors from both.
 */
import type { DescEnum, DescField, DescFile, DescMessage, DescMethod, DescService } from '@bufbuild/protobuf';
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
  MethodDescriptorProto,
  ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt';

/** Numbers of descriptor.proto. Its enums are not imported: they would bring all of it along. */
export const LABEL_OPTIONAL = 1;
export const LABEL_REPEATED = 3;
export const TYPE_MESSAGE = 11;
export const TYPE_ENUM = 14;
const TYPE_STRING = 9;
const TYPE_BYTES = 12;
const EDITION_PROTO3 = 999;
const PRESENCE_EXPLICIT = 1;
const PRESENCE_IMPLICIT = 2;
const IDEMPOTENCY_UNKNOWN = 0;

/** The descriptors of an outline's file, in which the names of types are resolved. */
export class LinkedFile {
  readonly #file: DescFile;

  constructor(proto: FileDescriptorProto) {
    const file: DescFile = (this.#file = {
      ...described('file', proto, proto.name),
      name: proto.name.slice(0, -'.proto'.length),
      edition: EDITION_PROTO3,
      dependencies: [],
      extensions: [],
      enums: [],
      messages: [],
      services: [],
    });
    file.enums.push(...proto.enumType.map((each) => this.#enum(each)));
    file.messages.push(...proto.messageType.map((each) => this.#message(each)));
    file.services.push(...proto.service.map((each) => this.#service(each)));
    // A field can refer to a later message, so fields come last.
    for (const message of file.messages) for (const field of message.proto.field) this.#addField(message, field);
  }

  getMessage(name: string): DescMessage | undefined {
    return this.#file.messages.find(({ typeName }) => typeName === name);
  }

  getService(name: string): DescService | undefined {
    return this.#file.services.find(({ typeName }) => typeName === name);
  }

  #type<K extends string, P extends Named>(kind: K, proto: P): Described<K, P> & Pick<DescEnum, 'file' | 'typeName'> {
    const typeName = `${this.#file.proto.package}.${proto.name}`;
    return { ...described(kind, proto, typeName), file: this.#file, typeName };
  }

  #enum(proto: EnumDescriptorProto): DescEnum {
    const sharedPrefix = `${snakeCase(proto.name)}_`;
    const parent: DescEnum = {
      ...this.#type('enum', proto),
      parent: undefined,
      open: true,
      sharedPrefix,
      values: [],
      value: {},
    };
    for (const each of proto.value) {
      const { name, number } = each;
      const value = {
        ...described('enum_value', each, `${parent.typeName}.${name}`),
        parent,
        number,
        jsonName: name,
        localName: name.slice(sharedPrefix.length),
      };
      parent.values.push(value);
      parent.value[number] = value;
    }
    return parent;
  }

  #message(proto: DescriptorProto): DescMessage {
    return {
      ...this.#type('message', proto),
      parent: undefined,
      field: {},
      fields: [],
      members: [],
      oneofs: [],
      nestedEnums: [],
      nestedMessages: [],
      nestedExtensions: [],
    };
  }

  #addField(parent: DescMessage, proto: FieldDescriptorProto): void {
    const { number, jsonName } = proto;
    const [type, label]: [number, number] = [proto.type, proto.label];
    const target = proto.typeName.slice(1);
    const message = type === TYPE_MESSAGE ? this.getMessage(target) : undefined;
    const kind = message ? 'message' : type === TYPE_ENUM ? 'enum' : 'scalar';
    const isList = label === LABEL_REPEATED;
    const field = {
      ...described('field', proto, `${parent.typeName}.${proto.name}`),
      parent,
      number,
      jsonName,
      localName: jsonName,
      fieldKind: isList ? 'list' : kind,
      listKind: isList ? kind : undefined,
      message,
      enum: this.#file.enums.find(({ typeName }) => typeName === target),
      scalar: kind === 'scalar' ? type : undefined,
      oneof: undefined,
      presence: proto.proto3Optional || (message && !isList) ? PRESENCE_EXPLICIT : PRESENCE_IMPLICIT,
      packed: isList ? ![TYPE_STRING, TYPE_BYTES, TYPE_MESSAGE].includes(type) : undefined,
      delimitedEncoding: message ? false : undefined,
      utf8Validation: true,
      longAsString: false,
      getDefaultValue: isList ? undefined : () => undefined,
    } as DescField;
    parent.fields.push(field);
    parent.members.push(field);
    parent.field[jsonName] = field;
  }

  #service(proto: ServiceDescriptorProto): DescService {
    const service: DescService = { ...this.#type('service', proto), methods: [], method: {} };
    for (const method of proto.method) this.#addMethod(service, method);
    return service;
  }

  #addMethod(parent: DescService, proto: MethodDescriptorProto): void {
    const method: DescMethod = {
      ...described('rpc', proto, `${parent.typeName}.${proto.name}`),
      parent,
      localName: proto.name.replace(/^./, (first) => first.toLowerCase()),
      methodKind: methodKindOf(proto),
      input: this.getMessage(proto.inputType.slice(1))!,
      output: this.getMessage(proto.outputType.slice(1))!,
      idempotency: IDEMPOTENCY_UNKNOWN,
    };
    parent.methods.push(method);
    parent.method[method.localName] = method;
  }
}

interface Named {
  readonly name: string;
}

/** The properties of every descriptor. */
interface Described<K, P> extends Named {
  readonly kind: K;
  readonly proto: P;
  readonly deprecated: boolean;
  readonly toString: () => string;
}

function described<K extends string, P extends Named>(kind: K, proto: P, fullName: string): Described<K, P> {
  return { kind, proto, name: proto.name, deprecated: false, toString: () => `${kind.replace('_', ' ')} ${fullName}` };
}

function methodKindOf({ clientStreaming, serverStreaming }: MethodDescriptorProto): DescMethod['methodKind'] {
  if (clientStreaming) return serverStreaming ? 'bidi_streaming' : 'client_streaming';
  return serverStreaming ? 'server_streaming' : 'unary';
}

/** Converts a name of TypeScript to that of a proto file. */
export function snakeCase(name: string): string {
  return name.replace(/\B[A-Z]/g, '_$&').toLowerCase();
}
