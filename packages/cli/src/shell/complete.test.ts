import { expect, test } from 'vitest';
import { commandTable } from '../commands/command-table.ts';
import { complete } from './complete.ts';

const offline = { client: () => Promise.reject(new Error('no cluster')), directory: '/' };
const candidates = async (line: string): Promise<string[]> => (await complete(commandTable, line, offline))[0];

test.each([
  ['wr', ['write ']],
  ['sta', ['stat ', 'status ']],
  ['quota ', ['set ', 'remove ', '/']],
  ['quota set /a --count', ['--count-soft ', '--count-hard ']],
  ['create /a --se', ['--sequential ', '--session-timeout ', '--server ']],
  ['cluster k', ['kill-leader ', 'kill ']],
  ['cluster ', ['start ', 'status ', 'resize ', 'kill-leader ', 'kill ', 'restart ', 'stop ', 'destroy ', 'logs ']],
  ['help cluster re', ['resize ', 'restart ']],
  ['ls --s', ['--stat ', '--server ']],
  [
    'get /a --',
    ['--consistency ', '--at-least ', '--raw ', '--watch ', '--at ', '--json ', '--server ', '--timeout ', '--help '],
  ],
  ['get ', ['/']],
  ['get --consistency l', ['linearizable ', 'local ']],
  ['get --consistency=lo', ['--consistency=local ']],
  ['--timeout 5 get --consistency local -w ', ['/']],
  ['get /a ', []],
  ['rm -rf /a ', ['/']],
  ['lock /a -- job --s', []],
  ['txn get /a ; che', ['check ', 'check-absent ']],
  ['txn compare exists ', ['/']],
  ['txn set /a ', []],
  ['cd ..', ['../']],
  ['"qui', ['"quit" ']],
  ['unknown x', []],
  ['read ', []],
])('%s', async (line, expected) => {
  expect(await candidates(line)).toEqual(expected);
});

test('replaces the last word only, quotation included', async () => {
  expect((await complete(commandTable, 'help wr', offline))[1]).toBe('wr');
  expect((await complete(commandTable, 'get "/a b', offline))[1]).toBe('"/a b');
  expect((await complete(commandTable, 'get ', offline))[1]).toBe('');
});

test('a cluster that does not answer offers nothing, and is no error', async () => {
  expect(await candidates('get /a')).toEqual([]);
  expect(await candidates('connect ')).toEqual([]);
});
