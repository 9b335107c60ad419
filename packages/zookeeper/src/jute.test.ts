import { CODE_POINT } from '@zkl/dev-tools/code-point';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JuteError, JuteReader, JuteWriter } from './jute.ts';

const int = fc.integer();
const long = fc.maxSafeInteger();
const zxid = fc.record({ epoch: fc.nat(2 ** 32 - 1), counter: fc.nat(2 ** 32 - 1) }, { noNullPrototype: true });
const text = fc.string({ unit: CODE_POINT, maxLength: 120, size: 'max' });
const stat = fc.record({
  ...{ czxid: zxid, mzxid: zxid, pzxid: zxid, ephemeralOwner: zxid, ctimeMs: long, mtimeMs: long },
  ...{ version: int, cversion: int, aversion: int, dataLength: int, numChildren: int },
});

describe('Jute', () => {
  it('encodes as ZooKeeper does', () => {
    const out = new JuteWriter().int(-2).long(-1).bool(true).text('é').buffer(null).texts(['a']);
    const fields = ['fffffffe', 'ffffffffffffffff', '01', '00000002c3a9', 'ffffffff', '000000010000000161'];
    expect(out.take().toString('hex')).toBe(fields.join(''));
  });

  it('reads what it wrote, and fails with its own error on every shorter input', { tags: 'slow' }, async () => {
    const bytes = fc.option(fc.uint8Array({ maxLength: 700, size: 'max' }).map((array) => Buffer.from(array)));
    const read = (r: JuteReader) => [r.int(), r.long(), r.vector(() => r.text()), r.buffer(), r.stat()];
    await fc.assert(
      fc.property(fc.tuple(int, long, fc.array(text), bytes, stat), fc.nat(), (values, cut) => {
        const [a, b, c, d, e] = values;
        const encoded = new JuteWriter().int(a).long(b).texts(c).buffer(d).stat(e).take();
        expect(read(new JuteReader(encoded))).toEqual(values);
        expect(() => read(new JuteReader(encoded, 0, cut % encoded.length))).toThrow(JuteError);
      }),
    );
  });

  it('reads null as an empty string or vector, and rejects other negative lengths', () => {
    const reader = (length: number) => new JuteReader(new JuteWriter().int(length).take());
    expect([reader(-1).text(), reader(-1).vector(() => 0)]).toEqual(['', []]);
    for (const length of [-2, 2 ** 31 - 1]) {
      expect(() => reader(length).text()).toThrow(JuteError);
      expect(() => reader(length).vector(() => 0)).toThrow(JuteError);
    }
  });

  it('never changes content that was taken', () => {
    const out = new JuteWriter();
    const first = out.int(1).take();
    out.int(2);
    expect(first.readInt32BE()).toBe(1);
  });
});
