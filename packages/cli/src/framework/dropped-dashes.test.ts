import { expect, it } from 'vitest';
import { commandTable } from '../commands/table.js';
import { droppedDashesNote } from './dropped-dashes.js';

const noteFor = (line: string, variables: NodeJS.ProcessEnv = { PSModulePath: 'modules' }) =>
  droppedDashesNote(commandTable, line.split(' '), variables);

it.each([
  'lock /l node job.js --json --timeout 30000',
  '--timeout 5 lock --wait 1s /l node --version',
  'lock /l npm run job -- --fast',
  'elect /l ./job --unknown',
  'watch /a ./reload -h',
  'schedule report --cron @daily ./report --quiet',
])('says that the program loses options in: %s', (line) => {
  expect(noteFor(line)).toContain("write it in quotes: '--'");
  expect(noteFor(line, { npm_config_user_agent: 'yarn/1.22.22 npm/?' })).toContain('Yarn 1 drops');
  expect(noteFor(line, {})).toBeUndefined();
});

it.each(['lock /l -- node job.js --json', 'lock /l --json node job.js -1', 'lock /l --wait 1s', 'put /a lock --json'])(
  'says nothing about: %s',
  (line) => expect(noteFor(line)).toBeUndefined(),
);
