import { expect, it } from 'vitest';
import type { Session } from '../client/api/session.ts';
import { runOnce } from './run-once.ts';

it.each([
  ['a', new Date(0), 'Invalid slot: an instance of Date', 'Pass a string or a number'],
  ['a', Number.NaN, 'Invalid slot: NaN', 'Pass a string or a number'],
  ['a', undefined, 'Invalid slot: undefined', 'Pass a string or a number'],
  ['a', '2026/01/31', 'The slot "2026/01/31" has a slash', 'It is a name, not a path'],
  [7, 1, 'Invalid key: 7', 'Pass a string'],
  ['/jobs/a', 1, 'The key "/jobs/a" has a slash', 'It is a name, not a path'],
])('a job is refused whose key is %s and whose slot is %s', async (key, slot, message, hint) => {
  // It is refused before anything is asked of the session.
  const running = runOnce({} as Session, key as string, slot as string, () => undefined, { keepMs: 86_400_000 });
  await expect(running).rejects.toMatchObject({
    code: 'BAD_ARGUMENTS',
    message: expect.stringMatching(new RegExp(`${message}.*${hint}`)) as string,
  });
});
