import { afterEach, expect, it, vi } from 'vitest';
import { Connection, type Context } from './context.js';
import { toSettings } from './settings.js';
import { commandLine, spellCommand } from './command-line.js';

const settings = toSettings({ endpoints: 'zkl://a:1/shop?stream=false' }, { ZKL_CA_FILE: 'ca.pem' });
const context = { connection: new Connection(settings) } as Context;

afterEach(() => void vi.unstubAllEnvs());

it("adds npx and the quoted flags, and leaves a user's text alone", () => {
  vi.stubEnv('npm_config_user_agent', 'npm/10');
  vi.stubEnv('npm_lifecycle_script', 'zkl');
  expect(commandLine(context, ['undo', '/a "zkl b'])).toBe(
    `\`npx --no-install zkl undo '/a "zkl b' --endpoints 'zkl://a:1/shop?stream=false'\``,
  );
});

it.each(['`zkl help cert server`', '`zkl-server restore --help`'])('adds no flags to %s', (command) => {
  expect(spellCommand(context, command)).toBe(command);
});
