import { create, toBinary, toJsonString, type DescMessage } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import {
  CreateMode,
  MultiReadRequestSchema,
  SetRequestSchema,
  TransactRequestSchema,
  WatchRequestSchema,
} from '@zkl/protocol';
import { expect, it } from 'vitest';
import { checkBinary, checkJson, decodeRequest, ELEMENTS_MAX } from './request-decoding-limits.ts';

const repeated = (...bytes: number[]): Buffer => Buffer.alloc(bytes.length * (ELEMENTS_MAX + 1), Buffer.from(bytes));
const field = (number: number, content: Uint8Array, type = WireType.LengthDelimited): Uint8Array =>
  new BinaryWriter().tag(number, type).bytes(content).finish();
const UNKNOWN_FIELDS = repeated(0x78, 0);

it.each<[string, DescMessage, Uint8Array]>([
  ['list items', MultiReadRequestSchema, repeated(0x0a, 0)],
  ['unknown fields', SetRequestSchema, UNKNOWN_FIELDS],
  ['nested fields', MultiReadRequestSchema, field(1, field(1, UNKNOWN_FIELDS))],
  ['packed items', WatchRequestSchema, field(3, repeated(1))],
])('rejects too many %s', (_name, schema, bytes) => {
  expect(() => checkBinary(schema, bytes)).toThrow('more than 65536 fields');
});

it.each<[string, DescMessage, Uint8Array]>([
  ['an enum sent as a string', WatchRequestSchema, field(2, UNKNOWN_FIELDS)],
  ['a message sent as a number', MultiReadRequestSchema, field(1, UNKNOWN_FIELDS, WireType.Varint)],
  ['a group', SetRequestSchema, Buffer.concat([Buffer.of(0x7b), UNKNOWN_FIELDS, Buffer.of(0x7c)])],
  ['a field that overruns', MultiReadRequestSchema, Buffer.concat([Buffer.of(0x0a, 1), field(15, UNKNOWN_FIELDS)])],
])('lets no elements hide in %s', (_name, schema, bytes) => {
  expect(() => checkBinary(schema, bytes)).toThrow('parse binary');
});

it('drops unknown fields', () => {
  expect(decodeRequest(SetRequestSchema, Buffer.of(0x78, 0))).not.toHaveProperty('$unknown');
});

it.each([
  [`{"then":[${'{},'.repeat(ELEMENTS_MAX)}{}]}`, 'more than 65536 fields'],
  [`{"x\\\\":${'['.repeat(ELEMENTS_MAX + 1)}`, 'more than 65536 fields'],
  [`{"writeId":{"clientId":"data","requestId":"${'9'.repeat(70_000)}"}}`, 'too long'],
])('rejects costly JSON %#', (text, reason) => {
  expect(() => checkJson(TransactRequestSchema, Buffer.from(text))).toThrow(reason);
});

it('accepts the largest transaction, and does not count inside values', { tags: 'slow' }, () => {
  const value = { path: '/a', data: Buffer.from('x'), mode: CreateMode.EPHEMERAL, sequential: true, ifAbsent: true };
  const steps = Array.from({ length: 1_024 }, () => ({ kind: { case: 'create' as const, value } }));
  const large = { path: '",[{'.repeat(ELEMENTS_MAX), data: UNKNOWN_FIELDS };
  const request = create(TransactRequestSchema, {
    comparisons: steps.map(() => ({ path: '/a', operand: { case: 'mzxid' as const, value: 1n } })),
    then: steps,
    otherwise: [...steps.slice(1), { kind: { case: 'set', value: large } }],
  });
  expect(decodeRequest(TransactRequestSchema, toBinary(TransactRequestSchema, request)).otherwise).toHaveLength(1_024);
  const json = Buffer.from(toJsonString(TransactRequestSchema, request, { alwaysEmitImplicit: true }));
  expect(() => checkJson(TransactRequestSchema, json)).not.toThrow();
});
