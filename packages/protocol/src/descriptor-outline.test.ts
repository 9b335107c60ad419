import {
  createFileRegistry,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescMethod,
  type DescService,
} from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import * as leanInspect from './gen/lean-inspect.ts';
import * as leanLock from './gen/lean-lock.ts';
import * as leanExports from './gen/lean.ts';
import * as full from './index.ts';

const { describeZnodeMethod, ...lean } = leanExports;

/** All that the library knows of a field, with other types by their names. */
function fieldFacts(field: DescField): unknown {
  const plain = Object.entries(field).filter(([, value]) => typeof value !== 'object' && typeof value !== 'function');
  return {
    ...Object.fromEntries(plain),
    message: field.message?.typeName,
    oneof: field.oneof?.name,
    enum: field.enum?.values.map(({ parent, name, number }) => [parent.typeName, parent.open, name, number]),
  };
}

function facts(exported: object): unknown {
  if (!('kind' in exported)) return exported;
  const type = exported as DescMessage | DescService;
  if (type.kind === 'message') return [type.typeName, type.fields.map(fieldFacts)];
  return type.methods.map((method) => [
    method.toString(),
    method.methodKind,
    facts(method.input),
    facts(method.output),
  ]);
}

it.each(Object.keys(lean) as (keyof typeof lean)[])('the lean %s says what the usual one says', (name) => {
  expect(facts(lean[name])).toEqual(facts(full[name]));
});

it('the lean describeZnode says what the usual one says', () => {
  const methodsOf = (method: DescMethod) => facts({ kind: 'service', methods: [method] });
  expect(methodsOf(describeZnodeMethod)).toEqual(methodsOf(full.InspectService.method.describeZnode));
});

it.each(Object.keys(leanInspect) as (keyof typeof leanInspect)[])(
  'the outline of %s for inspection matches',
  (name) => {
    expect(facts(leanInspect[name])).toEqual(facts(full[name]));
  },
);

it.each(Object.keys(leanLock) as (keyof typeof leanLock)[])('the outline of %s for leases matches', (name) => {
  expect(facts(leanLock[name])).toEqual(facts(full[name]));
});

/** Every property of every descriptor in a file, with references and functions as their values. */
function flatten(file: DescFile): unknown[] {
  const found = new Set<unknown>([file]);
  const replace = (_: string, value: unknown): unknown => {
    if (!(value instanceof Object && 'kind' in value && 'proto' in value && typeof value.kind === 'string'))
      return value;
    found.add(value);
    return (value as DescFile).toString();
  };
  return Array.from(found.values(), (descriptor) =>
    Object.entries(descriptor as Record<string, unknown>)
      .filter(([, value]) => value !== undefined)
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([key, value]) => [
        key,
        JSON.stringify(typeof value === 'function' ? value.call(descriptor) : value, replace),
      ]),
  );
}

it.each(Object.entries({ lean, leanInspect, leanLock }))('%s is linked as the library would link it', (_, exported) => {
  const { file } = Object.values<object>(exported).find((each) => 'file' in each) as DescMessage;
  const [expected] = createFileRegistry(file.proto, () => undefined).files;
  expect(flatten(file).length).toBeGreaterThan(file.messages.length);
  expect(flatten(file)).toEqual(flatten(expected!));
});
