import { create, toBinary } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { ErrorDetailSchema } from '@zkl/protocol/lean';
import { expect, it } from 'vitest';
import { parseErrorBody } from './connect-protocol.ts';

function parse(value: string): unknown {
  const details = [{ type: ErrorDetailSchema.typeName, value }];
  return parseErrorBody(Buffer.from(JSON.stringify({ code: 'not_found', details })));
}

it.each(['std', 'std_raw', 'url'] as const)('decodes an error detail in the base64 variant %s', (variant) => {
  for (const length of [254, 255, 256]) {
    const detail = create(ErrorDetailSchema, { history: Uint8Array.from({ length }, (_, index) => index) });
    expect(parse(base64Encode(toBinary(ErrorDetailSchema, detail), variant))).toMatchObject({ detail });
  }
});

it('keeps an error whose detail is not base64', () => {
  expect(parse('?')).toMatchObject({ code: 'not_found', detail: undefined });
});
