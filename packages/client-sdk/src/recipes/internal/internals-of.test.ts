import { expect, it, vi } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import type { Session } from '../../client/api/session.ts';
import { RELEASE } from '../../client/internals.ts';
import { fakeInternals } from '../../testing/fake-internals.ts';
import { internalsOf, openSessionOf } from './internals-of.ts';

const KEY = Symbol.for('zkl.internals');

it('the release that a client states is not behind the version of the package', () => {
  const released = manifest.version.split('.').slice(0, 2).join('.');
  expect(RELEASE.localeCompare(released, 'en', { numeric: true })).toBeGreaterThanOrEqual(0);
});

it('accepts a client of another copy of this release', () => {
  const internals = fakeInternals();
  expect(internalsOf({ [KEY]: internals })).toBe(internals);
});

it.each([['99.0', { [KEY]: fakeInternals({ release: '99.0' }) }]])(
  'refuses a client of release %s, also behind a wrapper',
  async (release, other) => {
    const message = `The client is from @zkl/client-sdk ${release}, but the recipe is from ${RELEASE}`;
    expect(() => internalsOf(other)).toThrow(message);
    const close = vi.fn();
    const session = () => Promise.resolve({ ...other, close } as unknown as Session);
    await expect(openSessionOf({ session }, {})).rejects.toThrow(message);
    expect(close).toHaveBeenCalled();
  },
);
