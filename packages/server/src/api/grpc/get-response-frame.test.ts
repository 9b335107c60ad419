import { create, ScalarType, toBinary, type DescMessage } from '@bufbuild/protobuf';
import { GetResponseSchema } from '@zkl/protocol';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { getResponseFrame } from './get-response-frame.ts';
import { frameOf } from './grpc-body.ts';

const SCALARS: Partial<Record<ScalarType, fc.Arbitrary<unknown>>> = {
  [ScalarType.UINT64]: fc.bigInt(0n, 2n ** 64n - 1n),
  [ScalarType.UINT32]: fc.nat(2 ** 32 - 1),
  [ScalarType.INT32]: fc.integer(),
  [ScalarType.BYTES]: fc.uint8Array({ maxLength: 300, size: 'max' }),
};

/** Follows the schema, so that a new field fails the test until the encoder writes it. */
function fieldsOf({ fields }: DescMessage): fc.Arbitrary<Record<string, unknown>> {
  const entries = fields.map(({ localName, message, scalar }) => {
    const value = message === undefined ? SCALARS[scalar!]! : fieldsOf(message);
    return [localName, fc.option(value, { nil: undefined })] as const;
  });
  return fc.record(Object.fromEntries(entries));
}

it('encodes every response as the library does', async () => {
  await fc.assert(
    fc.property(fieldsOf(GetResponseSchema), (fields) => {
      const response = create(GetResponseSchema, fields);
      expect(Buffer.from(getResponseFrame(response)!)).toEqual(frameOf(toBinary(GetResponseSchema, response)));
    }),
  );
});

it('keeps nothing of a response that cannot be encoded', () => {
  const invalid = create(GetResponseSchema, { data: Buffer.from('secret'), stat: { dataLength: -1 } });
  expect(() => getResponseFrame(invalid)).toThrow('uint32');
  expect(getResponseFrame(create(GetResponseSchema))).toEqual(new Uint8Array(5));
});
