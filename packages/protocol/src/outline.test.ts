import type { DescField, DescMessage, DescService } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import * as leanInspect from './gen/lean-inspect.js';
import * as leanLock from './gen/lean-lock.js';
import * as lean from './gen/lean.js';
import * as full from './index.js';
import { createFileRegistry } from './outline-registry.js';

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

it.each(Object.keys(leanInspect) as (keyof typeof leanInspect)[])(
  'the outline of %s for inspection matches',
  (name) => {
    expect(facts(leanInspect[name])).toEqual(facts(full[name]));
  },
);

it.each(Object.keys(leanLock) as (keyof typeof leanLock)[])('the outline of %s for leases matches', (name) => {
  expect(facts(leanLock[name])).toEqual(facts(full[name]));
});

/** Every property of a descriptor and of all that it refers to, with the results of functions. */
function allProperties(root: object): unknown {
  const descriptors = new Set([root]);
  const flatten = (owner: object): unknown =>
    Object.fromEntries(Object.entries(owner).map(([key, value]) => [key, flattenValue(value, owner)]));
  function flattenValue(value: unknown, owner: object): unknown {
    if (typeof value === 'function') return { returns: value.call(owner) as unknown };
    if (typeof value !== 'object' || value === null || '$typeName' in value) return value;
    if (!('proto' in value)) return flatten(value);
    descriptors.add(value);
    return (value as DescField).toString();
  }
  const byName: Record<string, unknown> = {};
  // The loop also visits the entries that it adds.
  for (const descriptor of descriptors) byName[(descriptor as DescField).toString()] = flatten(descriptor);
  return byName;
}

it.each([lean.SessionService, leanInspect.InspectService, leanLock.LockService])(
  'the built client has the same descriptors as the library for the file of $name',
  (service) => {
    const registry = createFileRegistry(service.file.proto);
    expect(allProperties(registry.getService(service.typeName)!)).toStrictEqual(allProperties(service));
    for (const { typeName, proto } of service.file.messages) expect(registry.getMessage(typeName)?.proto).toBe(proto);
  },
);
