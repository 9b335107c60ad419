/** The assertions on types are checked by `npm run typecheck`. */
import { expect, expectTypeOf, it } from 'vitest';
import { type CommandSpec, defineCommand } from './command.ts';
import { zxid } from './arguments/option-parsers.ts';
import type { OptionValues } from './option-values.ts';
import { parseInvocation } from './arguments/parse-invocation.ts';

const options = [
  { flags: '-n, --dry-run', summary: '' },
  { flags: '-R', summary: '' },
  { flags: '--no-auto-retry', summary: '' },
  { flags: '--to-file <file-name>', summary: '' },
  { flags: '--if-mzxid <zxid>', summary: '', parse: zxid },
] as const;
type Values = OptionValues<typeof options>;

it('derives the name and type of each value from its flags', () => {
  expectTypeOf<Values>().toEqualTypeOf<{
    readonly dryRun?: boolean;
    readonly R?: boolean;
    readonly autoRetry?: boolean;
    readonly toFile?: string;
    readonly ifMzxid?: bigint;
  }>();
});

it('lets a command read only the options that it declares', () => {
  type Given = Parameters<Parameters<typeof defineCommand<typeof options>>[0]['run']>[2];
  expectTypeOf<Given>().toHaveProperty('ifMzxid');
  expectTypeOf<Given>().not.toHaveProperty('ifMxzid');
  expectTypeOf<keyof Parameters<CommandSpec['run']>[2]>().toBeNever();
});

it.each<[string, Values]>([
  ['-n -R --no-auto-retry', { dryRun: true, R: true, autoRetry: false }],
  ['--to-file a --if-mzxid 0:5', { autoRetry: true, toFile: 'a', ifMzxid: 5n }],
])('the parser agrees with the types on %s', (line, values) => {
  const command = defineCommand({ name: 'try', summary: '', options, run: () => Promise.resolve() });
  const parsed = parseInvocation([command], ['try', ...line.split(' ')], {
    where: 'shell',
    version: '0',
    colors: false,
  });
  expect(parsed).toHaveProperty('options', values);
});
