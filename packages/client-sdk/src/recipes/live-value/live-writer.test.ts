import { describe, expect, it, vi } from 'vitest';
import { makeError } from '../../base/api/zkl-error.ts';
import type { Client } from '../../client/api/client.ts';
import { jsonCodec } from '../../client/typed-znode/codec.ts';
import { LiveWriter } from './live-writer.ts';

type Pair = Readonly<Record<'a' | 'b', number>>;

const ZERO: Pair = { a: 0, b: 0 };
const refuse = (code: string): Promise<never> =>
  Promise.reject(makeError({ code, message: code, outcome: 'rejected' }));

/** The calls of a client on one znode, which is missing while `text` is undefined. */
class Znode {
  text: string | undefined;
  mzxid = 0n;

  put(text: string | undefined): object {
    this.text = text;
    return { stat: { mzxid: (this.mzxid += 1n) } };
  }

  get(): Promise<object> {
    const { text, mzxid } = this;
    return text === undefined ? refuse('NO_NODE') : Promise.resolve({ data: Buffer.from(text), stat: { mzxid } });
  }

  create(_: string, text: string): Promise<object> {
    return this.text === undefined ? Promise.resolve(this.put(text)) : refuse('NODE_EXISTS');
  }

  set(_: string, text: string, { mzxid = this.mzxid }): Promise<object> {
    if (this.text === undefined) return refuse('NO_NODE');
    return mzxid === this.mzxid ? Promise.resolve(this.put(text)) : refuse('BAD_VERSION');
  }
}

/** The text is stored at zxid 1. The live value shows {@link ZERO}. */
function start(text: string | undefined) {
  const znode = new Znode();
  znode.put(text);
  const writer = new LiveWriter(znode as unknown as Client, '/a', jsonCodec<Pair>(), ZERO);
  return { znode, writer };
}

describe('update', () => {
  it.each([
    ['changed', '{"a":1}', '{"a":5}', '{"a":6}'],
    ['created', undefined, '{"a":5}', '{"a":6}'],
    ['deleted', '{"a":5}', undefined, '{"a":1,"b":0}'],
  ])('starts again if the znode was %s meanwhile', async (_, first, second, result) => {
    const { znode, writer } = start(first);
    await writer.update((value) => {
      if (znode.mzxid === 1n) znode.put(second);
      return { ...value, a: value.a + 1 };
    }, {});
    expect(znode.text).toBe(result);
  });

  it('does not repeat a write that may have been applied', async () => {
    const { znode, writer } = start('{"a":1}');
    const timeout = makeError({ code: 'TIMEOUT', message: 'No response', outcome: 'unknown' });
    vi.spyOn(znode, 'set').mockRejectedValueOnce(timeout);
    await expect(writer.update((value) => value, {})).rejects.toBe(timeout);
  });
});
