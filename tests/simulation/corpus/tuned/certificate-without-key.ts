// A nightly job renews a certificate. Bug: it stores the certificate and its key in two calls, and
// a repeated run sees only that the certificate is new.
// Kind of bug: https://github.com/tailscale/tailscale/issues/15134
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { schedule } from '@zkl/client-sdk';
import type { Scenario } from '@zkl/testing/simulation';
import { injectAndRecover, startService } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const stored = { certificate: 'old', key: 'old' };
    const secrets = {
      read: () => stored,
      write: (fields: Partial<typeof stored>) => void Object.assign(stored, fields),
    };
    const authority = { order: () => randomUUID(), validate: (_order: string) => true, sign: (key: string) => key };
    startService(sim, async (p) => {
      const [vault, ca] = [p.remote(secrets), p.remote(authority)];
      schedule(p.client(), 'renew', { cron: '0 3 * * *' }, async () => {
        if ((await vault.read()).certificate !== 'old') return;
        await ca.validate(await ca.order());
        const key = randomUUID();
        const certificate = await ca.sign(key);
        if (isFixed) return vault.write({ certificate, key });
        await vault.write({ certificate });
        await vault.write({ key });
      });
    });
    await injectAndRecover(sim);
    assert.equal(stored.key, stored.certificate, 'the key does not match the certificate');
  };
}
