import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { CommandError } from '../../../packages/cli/src/output/explain-error.ts';
import { readExport } from '../../../packages/cli/src/transfer/read-export.ts';
import { exportText } from '../../../packages/cli/src/transfer/write-export.ts';
import { codeOf, must, type FuzzTarget } from '../engine/target.ts';

const entries = fc.uniqueArray(
  fc.record({
    path: fc.array(fc.constantFrom('/a', '/a-b', '/é', '/"'), { maxLength: 3 }).map((names) => names.join('')),
    data: fc.option(
      fc.oneof(
        fc.uint8Array(),
        fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
      ),
    ),
    ttlMs: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  }),
  { selector: ({ path }) => path, maxLength: 6 },
);

/** Reads an export in chunks of this size, and writes it again. */
async function rewrite(input: Uint8Array, chunkBytes: number): Promise<string> {
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < input.length; at += chunkBytes) chunks.push(input.subarray(at, at + chunkBytes));
  using tree = await readExport(Readable.from(chunks), { name: 'input', root: '/app', valueBytesMax: 1_024 });
  return [...exportText(tree)].join('');
}

/** The fuzz target for the file that `zkl import` reads. */
export const exportFileTargets: readonly FuzzTarget[] = [
  {
    name: 'cli-export-file',
    covers: ['json-tokens', 'read-export'].map((file) => `packages/cli/src/transfer/${file}.ts`),
    valid: fc
      .tuple(entries, fc.constantFrom<BufferEncoding>('utf8', 'utf16le'))
      .map(([list, encoding]) => new Uint8Array(Buffer.from([...exportText(list)].join(''), encoding))),
    inputBytesMax: 8_192,
    run: async (input) => {
      let text: string;
      try {
        text = await rewrite(input, input.length || 1);
      } catch (error) {
        must(/^input, line \d+, column \d+: /.test((error as Error).message), 'an error without a position');
        return codeOf(error, CommandError);
      }
      must((await rewrite(input, 7)) === text, 'a result that depends on the chunks');
      must((await rewrite(Buffer.from(text), 64)) === text, 'an export that does not read back as itself');
      return 'ok';
    },
  },
];
