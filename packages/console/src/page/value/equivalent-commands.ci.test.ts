import * as fc from 'fast-check';
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { shellQuote } from '../../texts/shell-quote.ts';
import { createCommand, deleteCommand, quotaCommand, setCommand } from './equivalent-commands.ts';
import { parseQuota, parseTtl } from './form-numbers.ts';
import { encodeText } from './value-text.ts';

describe('shellQuote', () => {
  it('passes any word through a shell, and shows only visible characters', { tags: 'posix' }, async () => {
    const unit = fc.constantFrom(...'a1/ \'"\\$`*?~#%!&;|<>(){}[]=-é\t\u202e\u200b\u2028\ufeff');
    const words = await fc.sample(fc.string({ unit }), { numRuns: 150 });
    const line = words.map(shellQuote).join(' ');
    expect(line).not.toMatch(/[\t\u202e\u200b\u2028\ufeff]/);
    expect(execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' })).toBe(`${words.join('\n')}\n`);
  });
});

describe('the command of a write', () => {
  const persistent = { mode: 'persistent', sequential: false, parents: [] } as const;

  it.each([
    [setCommand('/a b', encodeText("it's"), 3n), "zkl set '/a b' 'it'\\''s' --if-mzxid 0x3"],
    [setCommand('/a\\', encodeText(';id;'), 0n), "zkl set '/a'\\\\'' ';id;' --if-mzxid 0x0"],
    [setCommand('/a', encodeText(''), 0n), "zkl set /a '' --if-mzxid 0x0"],
    [setCommand('/a', encodeText('a\n'), 0n), 'zkl set /a --from-file FILE --if-mzxid 0x0'],
    [setCommand('/a', encodeText('-1'), 0n), 'zkl set /a --from-file FILE --if-mzxid 0x0'],
    [setCommand('/a', Uint8Array.of(255), 0n), 'zkl set /a --from-file FILE --if-mzxid 0x0'],
    [setCommand('/a', null, 2n, 0x1_0000_0005n), 'zkl set /a --from-zxid 0x100000005 --if-mzxid 0x2'],
    [createCommand('/a', null, persistent), 'zkl create /a'],
    [createCommand('/a', null, { ...persistent, mode: 'container' }), 'zkl create /a --container'],
    [
      createCommand('/a', encodeText('x'), { mode: 'ttl', ttlMs: 1_500, sequential: true, parents: [] }),
      'zkl create /a x --sequential --ttl 1500ms',
    ],
    [createCommand('/a/b', null, { ...persistent, parents: ['/a'] }), 'zkl create /a/b --parents'],
    [deleteCommand('/a', 1n, true), 'zkl delete -R /a --if-mzxid 0x1'],
    [quotaCommand('/a', { countHard: 0, bytesSoft: 5 }), 'zkl quota set /a --count-hard 0 --bytes-soft 5'],
    [quotaCommand('/a', null), 'zkl quota remove /a'],
  ])('%s', (actual, expected) => {
    expect(actual).toBe(expected);
  });
});

describe('the numbers of a form', () => {
  it('reads a TTL only with a unit', () => {
    expect(['30s', ' 1.5 H ', '5min', '1ms'].map(parseTtl)).toEqual([30_000, 5_400_000, 300_000, 1]);
    for (const text of ['', '30', '0s', '-1s', '1,5h', '99999d', '1e3s']) expect(parseTtl(text)).toBeUndefined();
  });

  it('reads a quota only from whole numbers', () => {
    const empty = { countSoft: '', countHard: ' ', bytesSoft: '', bytesHard: '' };
    expect(parseQuota(empty)).toBeNull();
    expect(parseQuota({ ...empty, countHard: ' 0 ' })).toEqual({ countHard: 0 });
    for (const bytesHard of ['1,000', '1.000', '1e3', '-1', '1MB'])
      expect(parseQuota({ ...empty, bytesHard })).toBeUndefined();
  });
});
