import { describe, expect, it } from 'vitest';
import { jsonCodec, textCodec, toCodec, type StandardSchema } from './codec.ts';

/** A schema of what `parse` makes of a value, or throws. */
function schemaOf<T>(parse: (value: unknown) => T): StandardSchema<T> {
  const validate = (value: unknown) => {
    try {
      return { value: parse(value) };
    } catch (error) {
      return { issues: [{ message: (error as Error).message }] };
    }
  };
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

const bytes = (data: unknown): Uint8Array => new TextEncoder().encode(data as string);

describe('the JSON codec of a schema', () => {
  it('stores a value as it was given, whatever the schema makes of it', async () => {
    const percent = jsonCodec(schemaOf((value) => (value as number) * 100));
    expect(await percent.encode(1)).toBe('1');
    expect(await percent.decode(bytes('1'))).toBe(100);
  });

  it('gives back what a schema reads from JSON, which is no JSON itself', async () => {
    const dates = jsonCodec(
      schemaOf((value) => {
        if (typeof value !== 'string' || Number.isNaN(Date.parse(value))) throw new Error('no date');
        return new Date(value);
      }),
    );
    let data = await dates.encode(new Date(5));
    for (let i = 0; i < 3; i += 1) data = await dates.encode(await dates.decode(bytes(data)));
    expect(await dates.decode(bytes(data))).toEqual(new Date(5));
    expect(() => dates.encode('yesterday' as never)).toThrow('no date');
  });

  it('fills in defaults where it reads', async () => {
    const limits = jsonCodec(schemaOf((value) => ({ rps: 10, ...(value as object) })));
    expect(await limits.encode({} as never)).toBe('{}');
    expect(await limits.decode(bytes('{}'))).toEqual({ rps: 10 });
  });

  it('refuses what JSON cannot hold, and what the schema refuses, before it is stored', async () => {
    const any = jsonCodec<unknown>();
    expect(() => any.encode(undefined)).toThrow('no JSON');
    expect(() => any.encode(1n)).toThrow('BigInt');
    const never = jsonCodec(
      schemaOf(() => {
        throw new Error('never');
      }),
    );
    expect(() => never.encode(1 as never)).toThrow('never');
    await expect(never.decode(bytes('1'))).rejects.toThrow('never');
  });
});

describe('what is given as a codec', () => {
  it('may be a codec, or a schema, also one that is a function', async () => {
    expect(toCodec(textCodec)).toBe(textCodec);
    const schema = schemaOf((value) => value as number);
    for (const given of [schema, Object.assign(() => undefined, schema)])
      expect(await toCodec(given).decode(bytes('1'))).toBe(1);
  });

  it.each([
    ['a function', jsonCodec],
    ['undefined', undefined],
    ['null', null],
    ['"json"', 'json'],
    ['an object', { encode: String }],
  ])('is refused when it is %s that is none', (shown, given) => {
    expect(() => toCodec(given as never)).toThrow(
      expect.objectContaining({
        code: 'BAD_ARGUMENTS',
        message: expect.stringMatching(new RegExp(`Invalid codec: ${shown}.*jsonCodec\\(\\)`)) as string,
      }),
    );
  });
});

it.each([
  ['Latin-1', Buffer.from('"Z\xfcrich"', 'latin1')],
  ['UTF-16 with half of a surrogate pair', Buffer.from('\ufeff"\ud83d"', 'utf16le')],
])('the JSON codec refuses %s', async (_name, data) => {
  const decoding = jsonCodec().decode(data);
  await expect(decoding).rejects.toThrow(SyntaxError);
  await expect(decoding).rejects.toThrow('not valid UTF');
});
