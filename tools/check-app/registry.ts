import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePort } from '../../tests/support/ports.ts';
import { runProgramSync } from '../run-program.ts';
import { VERDACCIO } from './scratch-project.ts';

const STARTS_WITHIN_MS = 120_000;

/** A local npm registry. */
export interface Registry {
  /** The options that direct `npm publish` to it. */
  readonly publishOptions: readonly string[];
  /** The environment variables that direct npm, npx, pnpm and Yarn to it. */
  readonly env: Readonly<Record<string, string>>;
  readonly stop: () => Promise<void>;
}

/** Starts Verdaccio on loopback, as a proxy of npm's registry for third-party packages. */
export async function startRegistry(directory: string): Promise<Registry> {
  const address = `127.0.0.1:${await freePort()}`;
  const url = `http://${address}/`;
  // Without `proxy`, a version that is already on the public registry cannot interfere.
  const ours = { access: '$all', publish: '$all' };
  const config = {
    listen: address,
    storage: join(directory, 'storage'),
    uplinks: {
      npm: { url: runProgramSync('npm', ['config', 'get', 'registry']).trim(), maxage: '1h' },
    },
    packages: { '@zkl/*': ours, zkl: ours, 'zkl-server': ours, '**': { access: '$all', proxy: 'npm' } },
    web: { enable: false },
    log: { type: 'stderr', format: 'pretty', level: 'error' },
  };
  mkdirSync(directory);
  const file = join(directory, 'config.yaml');
  writeFileSync(file, JSON.stringify(config));
  const child = spawn(process.execPath, [VERDACCIO, '--config', file], { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };

  const deadline = performance.now() + STARTS_WITHIN_MS;
  while ((await fetch(`${url}-/ping`).catch(() => undefined))?.ok !== true) {
    if (child.exitCode !== null || performance.now() > deadline) {
      await stop();
      throw new Error(`Verdaccio did not start on ${address}`);
    }
    await setTimeout(200);
  }
  return {
    // A configured registry for the scope would override `--registry`. npm needs some token.
    publishOptions: [`--registry=${url}`, `--@zkl:registry=${url}`, `--//${address}/:_authToken=none`, '--tag=latest'],
    env: {
      npm_config_registry: url,
      pnpm_config_registry: url,
      // By default, pnpm avoids a version that was published less than a day ago.
      pnpm_config_minimum_release_age: '0',
      YARN_REGISTRY: url,
      // npx would reuse the same version from an earlier run.
      npm_config_cache: join(directory, 'npm-cache'),
      npm_config_prefer_offline: 'true',
      // Answers the prompt of npx before it downloads a package.
      npm_config_yes: 'true',
    },
    stop,
  };
}
