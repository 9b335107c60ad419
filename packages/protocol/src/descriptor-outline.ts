/**
 * Descriptors out of a short outline. The usual generated code holds each proto file in base64,
 * which compresses badly, and needs the library's description of descriptor.proto to read it.
 * Together they would be an eighth of what a page loads for the client. Here the same
 * `FileDescriptorProto` is written out, and `LinkedFile` does the rest.
 */
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
  MethodDescriptorProto,
  ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import {
  LABEL_OPTIONAL,
  LABEL_REPEATED,
  LinkedFile,
  snakeCase,
  TYPE_ENUM,
  TYPE_MESSAGE,
} from './file-descriptor-linker.ts';

type ByName<T> = Readonly<Record<string, T>>;

/** The number of a scalar, or the name of a message or an enum. */
type FieldType = number | string;
type FullField = readonly [number: number, type: FieldType, label?: 'optional' | 'repeated'];
/** The type alone denotes a field without a label, whose number is its position. */
export type FieldOutline = FieldType | FullField;
/** The default is a unary method `X` from `XRequest` to `XResponse`. */
export type MethodOutline = readonly [
  input?: string,
  output?: string,
  clientStreams?: boolean,
  serverStreams?: boolean,
];

/** Types of the package `zkl.v1`. Fields and values have the names that they have in TypeScript. */
export interface Outline {
  readonly enums: ByName<ByName<number>>;
  readonly messages: ByName<ByName<FieldOutline>>;
  readonly services: ByName<ByName<MethodOutline>>;
}

/** What messages and enums may have, and none of an outline has. */
const PLAIN = { reservedName: [], reservedRange: [], visibility: 0 };
/**
 * In a message of the library, what is not set has its default from the prototype. All fields share
 * this one, because V8 creates hidden classes for each prototype.
 */
const UNSET = { typeName: '', extendee: '', defaultValue: '', oneofIndex: 0 };

/** Describes all types of an outline, as if they stood in one file. */
export function describeOutline({ enums, messages, services }: Outline): LinkedFile {
  const file: FileDescriptorProto = {
    $typeName: 'google.protobuf.FileDescriptorProto',
    name: 'zkl/v1/lean.proto',
    package: 'zkl.v1',
    syntax: 'proto3',
    edition: 0,
    dependency: [],
    publicDependency: [],
    weakDependency: [],
    optionDependency: [],
    extension: [],
    enumType: Object.entries(enums).map(toEnum),
    messageType: Object.entries(messages).map((message) => toMessage(message, enums)),
    service: Object.entries(services).map(toService),
  };
  return new LinkedFile(file);
}

function toEnum([name, values]: [string, ByName<number>]): EnumDescriptorProto {
  return {
    $typeName: 'google.protobuf.EnumDescriptorProto',
    ...PLAIN,
    name,
    value: Object.entries(values).map(([value, number]) => ({
      $typeName: 'google.protobuf.EnumValueDescriptorProto',
      name: `${snakeCase(name).toUpperCase()}_${value}`,
      number,
    })),
  };
}

function toMessage([name, fields]: [string, ByName<FieldOutline>], enums: Outline['enums']): DescriptorProto {
  const message: DescriptorProto = {
    $typeName: 'google.protobuf.DescriptorProto',
    ...PLAIN,
    name,
    field: Object.entries(fields).map(([key, field], at) =>
      toField(key, typeof field === 'object' ? field : [at + 1, field], enums),
    ),
    extension: [],
    extensionRange: [],
    nestedType: [],
    enumType: [],
    oneofDecl: [],
  };
  // As descriptor.proto wants it: each optional field is alone in a oneof.
  for (const field of message.field.filter(({ proto3Optional }) => proto3Optional)) {
    field.oneofIndex = message.oneofDecl.length;
    message.oneofDecl.push({ $typeName: 'google.protobuf.OneofDescriptorProto', name: `_${field.name}` });
  }
  return message;
}

function toField(name: string, [number, type, label]: FullField, enums: Outline['enums']): FieldDescriptorProto {
  return Object.assign(Object.create(UNSET) as typeof UNSET, {
    $typeName: 'google.protobuf.FieldDescriptorProto' as const,
    name: snakeCase(name),
    jsonName: name,
    number,
    label: label === 'repeated' ? LABEL_REPEATED : LABEL_OPTIONAL,
    proto3Optional: label === 'optional',
    ...(typeof type === 'string'
      ? { type: type in enums ? TYPE_ENUM : TYPE_MESSAGE, typeName: `.zkl.v1.${type}` }
      : { type }),
  });
}

function toService([name, methods]: [string, ByName<MethodOutline>]): ServiceDescriptorProto {
  return {
    $typeName: 'google.protobuf.ServiceDescriptorProto',
    name,
    method: Object.entries(methods).map(toMethod),
  };
}

function toMethod([name, outline]: [string, MethodOutline]): MethodDescriptorProto {
  const [input = `${name}Request`, output = `${name}Response`, clientStreaming = false, serverStreaming = false] =
    outline;
  return {
    $typeName: 'google.protobuf.MethodDescriptorProto',
    name,
    inputType: `.zkl.v1.${input}`,
    outputType: `.zkl.v1.${output}`,
    clientStreaming,
    serverStreaming,
  };
}
