import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectRollingUpgrade, startOnFormat } from './expect-rolling-upgrade.ts';
import { BuiltRelease } from './programs.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

describe.skipIf(!isInHistory(PREVIOUS_RELEASE.commit))(`three servers of release ${PREVIOUS_RELEASE.name}`, () => {
  let last: BuiltRelease;

  beforeAll(async () => {
    last = await BuiltRelease.build(PREVIOUS_RELEASE);
  });
  afterAll(() => last.remove());

  it('in an upgrade, rollback and upgrade under load, no call fails, and a job has no gap or overlap', async () =>
    expectRollingUpgrade(last));

  it('servers of the previous release refuse a data directory of a later format, and say why', async () => {
    const { status, output } = await startOnFormat(last, 10);
    expect(output).toContain('format 10, but this version reads formats up to 9');
    expect(status).toBe(2);
  });
});
