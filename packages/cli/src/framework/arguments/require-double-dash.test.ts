import { expect, it } from 'vitest';
import { commandTable } from '../../commands/command-table.ts';
import { requireDashes } from './require-double-dash.ts';

const check = (line: string, variables?: NodeJS.ProcessEnv) => () =>
  requireDashes(commandTable, line.split(' '), variables);

it.each([
  'lock /l node job.js --json --timeout 30000',
  '--timeout 5 lock --wait 1s /l node --version',
  'lock /l npm run job -- --fast',
  'elect /l ./job --unknown',
  'watch /a ./reload -h',
  'schedule report --cron @daily ./report --quiet',
])('refuses a line in which the program would lose options: %s', (line) => {
  const hinting = (text: string) => expect.objectContaining({ hint: expect.stringContaining(text) as string }) as Error;
  expect(check(line)).toThrow('no -- comes before it');
  expect(check(line, { PSModulePath: 'modules' })).toThrow(hinting("write it in quotes: '--'"));
  expect(check(line, { npm_config_user_agent: 'yarn/1.22.22 npm/?' })).toThrow(hinting('Yarn 1 drops'));
});

it.each(['lock /l -- node job.js --json', 'lock /l --json node job.js -1', 'lock /l --wait 1s', 'put /a lock --json'])(
  'accepts: %s',
  (line) => expect(check(line)).not.toThrow(),
);
