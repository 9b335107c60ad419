import { it, onTestFinished } from 'vitest';
import { expectRollingUpgrade } from './expect-rolling-upgrade.js';
import { LastRelease } from './programs.js';
import { isInHistory, LAST_RELEASE } from './release-source.js';

it.skipIf(!isInHistory(LAST_RELEASE.commit))(
  `clients of release ${LAST_RELEASE.name} do not notice a rolling upgrade or downgrade`,
  async () => {
    const last = await LastRelease.build();
    onTestFinished(() => last.remove());
    await expectRollingUpgrade(last, last.sdk);
  },
);
