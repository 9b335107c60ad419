import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Permit } from '../../security/auth/permit.ts';
import { UngrantedCalls } from './unauthorized-call-limit.ts';

const permitOf = (isEnforced: boolean, hasGrant: boolean) =>
  ({ isEnforced, identity: { caller: { meets: () => hasGrant } } }) as unknown as Permit;

async function destroyedOf(count: number, permit: Permit | undefined): Promise<number[]> {
  const strangers = new UngrantedCalls();
  const calls = Array.from({ length: count }, () => new PassThrough());
  for (const call of calls) strangers.addIfStranger(call, permit);
  await setImmediate();
  return calls.flatMap(({ destroyed }, at) => (destroyed ? [at] : []));
}

it('resets the oldest calls beyond the limit, and also new ones in a burst', async () => {
  expect(await destroyedOf(1_026, permitOf(true, false))).toEqual([0, 1]);
  expect((await destroyedOf(1_282, permitOf(true, false))).slice(-3)).toEqual([255, 1_280, 1_281]);
});

it('counts no call of a caller with a grant, or without an enforced policy', async () => {
  for (const permit of [permitOf(true, true), permitOf(false, false), undefined])
    expect(await destroyedOf(1_026, permit)).toEqual([]);
});
