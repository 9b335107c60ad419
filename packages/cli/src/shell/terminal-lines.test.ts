import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import { TerminalLines } from './terminal-lines.ts';

function setUp() {
  const [input, screen] = [new PassThrough(), new PassThrough()];
  let interrupts = 0;
  const lines = new TerminalLines({
    input,
    screen,
    history: ['first', 'second'],
    complete: () => Promise.resolve([[], '']),
    onInterrupt: () => (interrupts += 1),
  });
  const type = async (keys: string): Promise<void> => {
    input.write(keys);
    await setImmediate();
    await setImmediate();
  };
  const shown = (): string =>
    stripVTControlCharacters(String((screen.read(screen.readableLength) as Buffer | null) ?? ''));
  return { lines, input, type, shown, interrupts: () => interrupts };
}

test('what is typed while a command runs is not shown among its answers, and begins the next line', async () => {
  const { lines, type, shown } = setUp();
  const first = lines.next('> ');
  await type('read\r');
  expect(await first).toBe('read');
  shown();
  await type('wri');
  await type('te ');
  expect(shown()).toBe('');
  const second = lines.next('> ');
  expect(shown()).toBe('> write ');
  for (const key of 'abc') await type(key);
  await type('\r');
  expect(await second).toBe('write abc');
  lines.close();
});

test('lines that were finished ahead follow one by one, each behind a prompt; so do those that are pasted', async () => {
  const { lines, type, shown } = setUp();
  const first = lines.next('> ');
  await type('one\rtwo\rthree\rfo');
  expect(await first).toBe('one');
  shown();
  expect(await lines.next('> ')).toBe('two');
  expect(shown()).toBe('> two\n');
  expect(await lines.next('> ')).toBe('three');
  const last = lines.next('> ');
  await type('ur\r');
  expect(await last).toBe('four');
  lines.close();
});

test('Ctrl-C forgets what was typed ahead, and tells of itself only while no line is asked for', async () => {
  const { lines, type, interrupts } = setUp();
  const first = lines.next('> ');
  await type('half\u0003whole\r');
  expect([await first, interrupts()]).toEqual(['whole', 0]);
  await type('delete -R /\rmore\u0003');
  expect(interrupts()).toBe(1);
  const next = lines.next('> ');
  await type('read\r');
  expect(await next).toBe('read');
  lines.close();
});

test('earlier lines come back, and Ctrl-D ends the lines, also when it was typed ahead', async () => {
  const { lines, type } = setUp();
  const first = lines.next('> ');
  await type('\u001b[A\u001b[A\r');
  expect(await first).toBe('first');
  await type('last\r\u0004');
  expect([await lines.next('> '), await lines.next('> '), await lines.next('> ')]).toEqual([
    'last',
    undefined,
    undefined,
  ]);
});

test.each(['end', 'read error', 'signal'])('a closed terminal ends the lines: %s first', async (first) => {
  const { lines, input } = setUp();
  Object.assign(input, { setRawMode: () => input.emit('error', new Error('setRawMode EIO')) });
  const line = lines.next('> ');
  if (first === 'end') input.emit('end');
  else if (first === 'read error') input.emit('error', new Error('read EIO'));
  else lines.close();
  expect(await line).toBeUndefined();
  lines.close();
  expect(await lines.next('> ')).toBeUndefined();
});
