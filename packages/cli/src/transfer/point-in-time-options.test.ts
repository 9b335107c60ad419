import { expect, it } from 'vitest';
import type { Context } from '../framework/context.ts';
import { typedZxid } from '../framework/arguments/option-parsers.ts';
import { requirePastZxid } from './point-in-time-options.ts';

/** Checks a zxid on a server that has applied 12:5, in a cluster that has committed 12:7. */
async function check(text: string): Promise<string[]> {
  const steps: string[] = [];
  const multiRead = async (_: unknown, { consistency }: { consistency: string }) => {
    steps.push(consistency);
    return { zxid: (12n << 32n) | (consistency === 'local' ? 5n : 7n) };
  };
  const context = {
    connection: { client: async () => ({ multiRead }) },
    output: { note: (note: string) => steps.push(note) },
  };
  await requirePastZxid(context as unknown as Context, '/', typedZxid(text));
  return steps;
}

it('needs no quorum for a zxid that the server has applied', async () => {
  expect(await check('12:5')).toEqual(['local']);
});

it('tells a zxid that a lagging server has not applied from one that does not exist', async () => {
  expect(await check('12:7')).toEqual(['local', 'linearizable']);
  await expect(check('12:8')).rejects.toThrow('is after the last write');
});

it('says how it reads an old zxid that could be a time of day', async () => {
  expect(await check('9:30')).toEqual(['local', '9:30 is read as the zxid 0x90000001e, not as a time of day']);
});
