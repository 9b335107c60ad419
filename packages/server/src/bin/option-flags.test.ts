import { Command } from 'commander';
import { expect, it } from 'vitest';
import { addOptionFlags, commonOptionsHelp } from './option-flags.ts';

it('the help for the common options lists only flags that exist', () => {
  const listed = [...commonOptionsHelp().matchAll(/^ {2}(--[\w-]+)/gm)].map(([, flag]) => flag);
  expect(listed).toContain('--data-dir');
  expect(addOptionFlags(new Command()).options.map(({ long }) => long)).toEqual(expect.arrayContaining(listed));
});
