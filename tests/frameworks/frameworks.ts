/** How each framework is installed, built and started. Commands are arguments of Node.js. */
import { basename } from 'node:path';
import { guideFiles, nestFiles, type Files } from './sources.ts';
import { bundledProject, compiledProject, TYPE_CHECK, TYPESCRIPT } from './typescript.ts';

export interface Framework {
  readonly name: string;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly job: string;
  readonly files: (version: number) => Files;
  /** The commands of a build, one of which checks the types. */
  readonly build: readonly (readonly string[])[];
  readonly development: readonly string[];
  /** After a save, `development` restarts the process, reloads modules, or keeps the old jobs. */
  readonly onSave: 'restart' | 'reload' | 'keep';
  readonly production?: {
    readonly start: (project: string) => readonly string[];
    /** With this command, `start` runs all instances on one port. Without it, it runs one. */
    readonly reload?: readonly string[];
    readonly signal: NodeJS.Signals;
  };
}

/** Keeps the frameworks on the loopback interface. Recheck their defaults when you update them. */
export const OFFLINE_ENVIRONMENT = {
  HOST: '127.0.0.1',
  // The address of a standalone build of Next.js.
  HOSTNAME: '127.0.0.1',
  NEXT_TELEMETRY_DISABLED: '1',
  NEXT_IGNORE_INCORRECT_LOCKFILE: '1',
  // PM2 checks its version daily, and at its first start unless it is in discrete mode.
  PM2_DISABLE_VERSION_CHECK: 'true',
  PM2_DISCRETE_MODE: 'true',
  PM2_NO_INTERACTION: 'true',
};

const express: Framework = {
  name: 'Express under PM2',
  dependencies: { ...TYPESCRIPT, '@types/express': '5.0.6', express: '5.3.0', pm2: '7.1.5' },
  job: 'report',
  files: (version) => compiledProject('module', guideFiles(['server.ts', 'ecosystem.config.cjs'], version)),
  build: [TYPE_CHECK],
  development: ['--watch', 'server.ts'],
  onSave: 'restart',
  production: {
    // This is PM2's daemon in the foreground, where it cannot outlive the test.
    start: () => ['../node_modules/pm2/bin/pm2-runtime', 'start', 'ecosystem.config.cjs'],
    reload: ['../node_modules/pm2/bin/pm2', 'reload', 'ecosystem.config.cjs'],
    signal: 'SIGINT',
  },
};

const VITE = '../node_modules/vite/bin/vite.js';
const vite: Framework = {
  name: 'Vite',
  dependencies: { ...TYPESCRIPT, vite: '8.4.6' },
  job: 'report',
  files: (version) =>
    bundledProject({
      ...guideFiles(['zkl.ts'], version),
      'entry.ts': `
      import { withLock } from '@zkl/client-sdk';
      import { placeOrder } from './orders';
      import { client, getFlags } from './zkl';
      export async function render({ method }: { method: string }) {
        if (method === 'POST') return JSON.stringify(await withLock(client, '/locks/orders', placeOrder));
        return 'The checkout is ' + (await getFlags()).checkout;
      }`,
      'vite.config.mjs': `
      function configureServer(server) {
        server.middlewares.use((request, response, next) => {
          server.ssrLoadModule('/entry.ts').then(({ render }) => render(request)).then((text) => response.end(text), next);
        });
      }
      export default {
        server: { host: process.env.HOST, port: Number(process.env.PORT), strictPort: true },
        plugins: [{ name: 'render', configureServer }],
      };`,
    }),
  build: [TYPE_CHECK, [VITE, 'build', '--ssr', 'entry.ts']],
  development: [VITE],
  onSave: 'reload',
};

const NEXT = '../node_modules/next/dist/bin/next';
const next: Framework = {
  name: 'Next.js',
  dependencies: { ...TYPESCRIPT, '@types/react': '19.3.5', next: '16.5.3', react: '19.3.1', 'react-dom': '19.3.1' },
  job: 'report',
  files: (version) =>
    bundledProject({
      ...guideFiles(
        ['lib/zkl.ts', 'lib/start.ts', 'instrumentation.ts', 'app/page.tsx', 'app/orders/route.ts'],
        version,
      ),
      // The starter's layout would download fonts.
      'app/layout.tsx': `
      export default function Layout({ children }: { children: React.ReactNode }) {
        return <html><body>{children}</body></html>;
      }`,
      // `agentUpgrade` is an update check. The other one starts only when a browser connects.
      'next.config.js': `
      const root = require('node:path').dirname(__dirname);
      module.exports = {
        output: 'standalone',
        outputFileTracingRoot: root,
        turbopack: { root },
        agentRules: false,
        experimental: { agentUpgrade: false, cpus: 1 },
      };`,
    }),
  build: [[NEXT, 'build']],
  development: [NEXT, 'dev', '--hostname', OFFLINE_ENVIRONMENT.HOST],
  onSave: 'keep',
  production: { start: (project) => [`.next/standalone/${basename(project)}/server.js`], signal: 'SIGTERM' },
};

const nest: Framework = {
  name: 'NestJS',
  dependencies: {
    ...TYPESCRIPT,
    // The older of the two supported versions. The tests of the adapter run on the newer one.
    '@nestjs/common': '11.2.16',
    '@nestjs/core': '11.2.16',
    '@nestjs/platform-express': '11.2.16',
    'reflect-metadata': '0.2.2',
    rxjs: '7.8.2',
  },
  job: 'Jobs.report',
  files: (version) => compiledProject('commonjs', nestFiles(version)),
  build: [TYPE_CHECK],
  // `nest start --watch` also restarts the process, but installs a whole toolchain.
  development: ['--watch', 'dist/main.js'],
  onSave: 'restart',
  production: { start: () => ['dist/main.js'], signal: 'SIGTERM' },
};

export const FRAMEWORKS: readonly Framework[] = [express, vite, next, nest];
