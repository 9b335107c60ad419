import { defineConfig } from 'vitest/config';

const conditions = ['@zkl/source'];

/**
 * `npx nx check-deploy tests`: see docs/internals/testing.md.
 *
 * The test replaces the kubelet, storage and DNS, and uses a small Debian instead of
 * `node:26-slim`. It therefore does not check memory limits, real storage, NetworkPolicies or the
 * procedure for a lost node.
 */
export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    include: ['tests/deploy/checks/*.check.ts'],
    globalSetup: 'tests/deploy/checks/prepare.ts',
    reporters: 'verbose',
    maxWorkers: 1,
    testTimeout: 900_000,
    hookTimeout: 900_000,
  },
});
