/** How each framework is installed, built and started. Commands are arguments of Node.js. */
import { basename } from 'node:path';
import ts from 'typescript';
import { guideFiles, nestFiles, type Files } from './sources.js';

export interface Framework {
  readonly name: string;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly job: string;
  readonly files: (version: number) => Files;
  readonly build?: readonly string[];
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
  dependencies: { express: '5.3.0', pm2: '7.0.4' },
  job: 'report',
  files: (version) => guideFiles(['server.mjs', 'shut-down.mjs', 'ecosystem.config.cjs'], version),
  development: ['--watch', 'server.mjs'],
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
  dependencies: { vite: '8.4.6' },
  job: 'report',
  files: (version) => ({
    ...guideFiles(['zkl.mjs'], version),
    'entry.mjs': `
      import { withLock } from '@zkl/client-sdk';
      import { placeOrder } from './orders.mjs';
      import { client, getFlags } from './zkl.mjs';
      export async function render({ method }) {
        if (method === 'POST') return JSON.stringify(await withLock(client, '/locks/orders', placeOrder));
        return 'The checkout is ' + (await getFlags()).checkout;
      }`,
    'vite.config.mjs': `
      function configureServer(server) {
        server.middlewares.use((request, response, next) => {
          server.ssrLoadModule('/entry.mjs').then(({ render }) => render(request)).then((text) => response.end(text), next);
        });
      }
      export default {
        server: { host: process.env.HOST, port: Number(process.env.PORT), strictPort: true },
        plugins: [{ name: 'render', configureServer }],
      };`,
  }),
  build: [VITE, 'build', '--ssr', 'entry.mjs'],
  development: [VITE],
  onSave: 'reload',
};

const NEXT = '../node_modules/next/dist/bin/next';
const next: Framework = {
  name: 'Next.js',
  dependencies: { next: '16.5.3', react: '19.3.1', 'react-dom': '19.3.1' },
  job: 'report',
  files: (version) => ({
    ...guideFiles(['lib/zkl.js', 'lib/start.js', 'instrumentation.js', 'app/page.js', 'app/orders/route.js'], version),
    // The starter's layout would download fonts.
    'app/layout.js': 'export default function Layout({ children }) { return <html><body>{children}</body></html>; }',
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
  build: [NEXT, 'build'],
  development: [NEXT, 'dev', '--hostname', OFFLINE_ENVIRONMENT.HOST],
  onSave: 'keep',
  production: { start: (project) => [`.next/standalone/${basename(project)}/server.js`], signal: 'SIGTERM' },
};

/** Compiles to CommonJS, as Nest's starter does. */
function compile(files: Files): Files {
  const compilerOptions = {
    module: ts.ModuleKind.CommonJS,
    target: ts.ScriptTarget.ES2023,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
  };
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [name.replace(/\.ts$/, '.js'), ts.transpile(text, compilerOptions)]),
  );
}

const nest: Framework = {
  name: 'NestJS',
  dependencies: {
    '@nestjs/common': '12.6.0',
    '@nestjs/core': '12.6.0',
    '@nestjs/platform-express': '12.6.3',
    'reflect-metadata': '0.2.2',
    rxjs: '7.8.2',
  },
  job: 'Jobs.report',
  files: (version) => compile(nestFiles(version)),
  // `nest start --watch` also restarts the process, but installs a whole toolchain.
  development: ['--watch', 'main.js'],
  onSave: 'restart',
  production: { start: () => ['main.js'], signal: 'SIGTERM' },
};

export const FRAMEWORKS: readonly Framework[] = [express, vite, next, nest];
