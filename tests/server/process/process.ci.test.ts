import { createHash } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { endOf, NODE_ARGS, ServerProcess, zklServer } from '../../support/server-process.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('zkl-server run', () => {
  it('zkl-server refuses Bun before it calls a function that Bun lacks', async () => {
    await using cleanup = new Cleanup();
    const bun = join(await temporaryDirectory(cleanup), 'bun.cjs');
    await writeFile(
      bun,
      `process.versions.bun = '1.2.3';
      require('node:v8').setFlagsFromString = () => { throw new Error('not implemented'); };`,
    );
    const server = new ServerProcess(cleanup, [process.execPath, '--require', bun, ...NODE_ARGS, '--version']);
    expect(await endOf(server)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('this is Bun 1.2.3') as string,
    });
  });

  it('zkl-server logs the address of its console, if it serves one', async () => {
    await using cleanup = new Cleanup();
    const start = async (...args: string[]) =>
      zklServer(cleanup, '--port', '0', '--data-dir', await temporaryDirectory(cleanup), ...args).event('listening');
    const [on, off] = await Promise.all([start(), start('--console', 'off')]);
    expect(await (await fetch(String(on['consoleUrl']))).text()).toContain('<title>zkl console</title>');
    expect(JSON.stringify(off)).not.toContain('console');
  });

  it(
    'zkl-server logs when it serves, stops cleanly on SIGTERM, and keeps its data across SIGTERM and SIGKILL',
    { tags: 'signals' },
    async () => {
      await using cleanup = new Cleanup();
      const args = ['--port', '0', '--data-folder', join(await temporaryDirectory(cleanup), 'data')];
      const first = zklServer(cleanup, ...args);
      await (await first.client()).write({ value: bytes('1') });
      first.child.kill('SIGTERM');
      expect(await endOf(first)).toMatchObject({ code: 0, stderr: '' });
      expect(first.lines().map(({ event }) => event)).toEqual(
        expect.arrayContaining(['listening', 'serving', 'signal', 'stopping', 'stopped']),
      );

      const second = zklServer(cleanup, ...args);
      await (await second.client()).write({ value: bytes('2') });
      second.child.kill('SIGKILL');
      expect((await endOf(second)).code).toBeNull();

      const third = zklServer(cleanup, ...args);
      expect(await (await third.client()).read({})).toMatchObject({ version: 2, value: bytes('2') });
    },
  );

  it('a new zkl-server greets on a terminal with three lines, and shows warnings', { tags: 'linux' }, async () => {
    await using cleanup = new Cleanup();
    const folder = await temporaryDirectory(cleanup);
    const command = `echo $$; exec '${process.execPath}' '${NODE_ARGS[0]}' --port 0 --data-dir '${folder}'`;
    const variables = { ZKL_TYPO: '1', NO_COLOR: '1', SHELL: '/bin/sh' };
    const terminal = new ServerProcess(cleanup, ['script', '-qefc', command, '/dev/null'], variables);
    const endpoints = await until('the greeting', () => /ZKL_ENDPOINTS=(\S+)\r\n/.exec(terminal.stdout)?.[1]);
    await using client = createClient({ endpoints: [endpoints], timeoutMs: PATIENCE_MS });
    // A new server accepts znodes once it has raised its feature level, which it would log.
    await client.create('/greeted', '');
    process.kill(parseInt(terminal.stdout), 'SIGINT');
    expect((await endOf(terminal)).stdout.split('\r\n').slice(1, 6)).toEqual([
      expect.stringMatching(/ warn +unknown_variable ZKL_TYPO /),
      expect.stringContaining(` is listening on ${endpoints}, with new data in ${folder}`),
      `Web console: http://${endpoints}/console/`,
      `Now serving. To connect, set ZKL_ENDPOINTS=${endpoints}`,
      expect.stringContaining(' info  signal '),
    ]);
  });

  it('zkl-server exits immediately on a second signal', { tags: 'signals' }, async () => {
    await using cleanup = new Cleanup();
    const folder = await temporaryDirectory(cleanup);
    const server = zklServer(cleanup, '--port', '0', '--data-folder', folder, '--timing-shutdown-grace-ms', '600000');
    const { address } = await server.event('serving');
    // An incomplete request delays the graceful shutdown.
    const [host = '', port = ''] = String(address).split(':');
    const socket = connectTcp(Number(port), host);
    cleanup.add(() => socket.destroy());
    socket.write(
      'POST /zkl.v1.RegisterService/Write HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\ncontent-length: 100\r\n\r\n{',
    );
    await until('the connection', async () =>
      (await fetch(`http://${address}/metrics`)).text().then((text) => /^zkl_connections\{.*\} [2-9]/m.test(text)),
    );
    server.child.kill('SIGTERM');
    await server.event('stopping');
    server.child.kill('SIGINT');
    expect((await endOf(server)).code).toBe(1);
  });

  it('zkl-server exits with 2 if its configuration cannot work, and prints the reason to stderr', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup);
    const folder = await temporaryDirectory(cleanup);
    const held = join(folder, 'held');
    await startServer(cleanup, { dataFolder: held });
    // Other configuration errors are covered by unit tests: options/*.test.ts and
    // create-server.test.ts.
    const cases: Record<string, [string[], RegExp]> = {
      option: [['--port', 'http'], /CONFIGURATION: port = "http" \(from --port\)/],
      port: [['--port', new URL(baseUrl).port, '--data-folder', join(folder, 'a')], /PORT_IN_USE: .*in use/],
      heldFolder: [['--port', '0', '--data-folder', held], /DATA_FOLDER_IN_USE: /],
    };
    const ends = await Promise.all(
      Object.entries(cases).map(async ([name, [args, expected]]) => ({
        name,
        expected,
        ...(await endOf(zklServer(cleanup, ...args))),
      })),
    );
    for (const { name, code, stderr, expected } of ends) {
      expect(stderr, name).toMatch(expected);
      expect(code, name).toBe(2);
    }
    expect(server.status().serving).toBe(true);
  });

  it(
    'zkl-server waits for a listen address that the machine does not have yet, logs it, and stops on SIGTERM',
    { tags: 'signals' },
    async () => {
      await using cleanup = new Cleanup();
      const folder = await temporaryDirectory(cleanup);
      // This address is reserved for documentation: no machine has it, and listening on it sends
      // nothing.
      const flags = ['--host', '203.0.113.7', '--port', '7001', '--require-policy=false'];
      const server = zklServer(cleanup, ...flags, '--data-folder', folder);
      expect(await server.event('waits_for_address')).toMatchObject({ level: 40, host: '203.0.113.7' });
      server.child.kill('SIGTERM');
      expect(await endOf(server)).toMatchObject({ code: 0, stderr: '' });
      expect(server.lines().map(({ event }) => event)).toContain('stopped');
      expect(await readdir(folder)).not.toContain('lock');
    },
  );

  it('zkl-server exits with 4 if possibly acknowledged writes are unreadable, and `inspect` locates the damage', async () => {
    await using cleanup = new Cleanup();
    const folder = join(await temporaryDirectory(cleanup), 'data');
    const args = ['--port', '0', '--data-folder', folder];
    const server = zklServer(cleanup, ...args);
    const client = await server.client();
    for (let index = 0; index < 20; index += 1) await client.write({ value: bytes(`MARK-${index}-`) });
    server.child.kill('SIGTERM');
    await server.ended;

    const whole = await endOf(zklServer(cleanup, 'inspect', folder, '--json'));
    expect(whole.code).toBe(0);
    expect(JSON.parse(whole.stdout)).toMatchObject({
      damaged: false,
      faults: [],
      identity: { serverId: 1, clusterId: 'zkl' },
      hardState: { currentEpoch: 1 },
    });

    const listed = await endOf(zklServer(cleanup, 'inspect', folder, '--json', '--records'));
    const lines = listed.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    const writes = lines.filter(({ kind }) => kind === 'registerWrite');
    expect(writes.map(({ dataBytes }) => dataBytes)).toEqual(
      Array.from({ length: 20 }, (_, index) => `MARK-${index}-`.length),
    );
    expect(lines.map(({ kind }) => kind)).toContain('nameHistory');
    expect(writes[0]).toMatchObject({ leader: 1 });
    // The zxids are consecutive, starting at 1:1.
    const zxids = lines.flatMap(({ zxid }) => (zxid === undefined ? [] : [BigInt(zxid as string)]));
    expect(zxids).toEqual(zxids.map((_, index) => 0x100000001n + BigInt(index)));
    expect(lines.at(-1)).toMatchObject({ damaged: false });

    await flipABit(folder, 'MARK-10-');
    const before = await digestsOf(folder);
    const damaged = await endOf(zklServer(cleanup, 'inspect', folder));
    expect(damaged.code).toBe(4);
    expect(damaged.stdout).toMatch(/^damage:\n +\S/m);
    expect(await digestsOf(folder)).toEqual(before);
    const started = await endOf(zklServer(cleanup, ...args));
    expect(started.code).toBe(4);
    expect(started.stderr).toMatch(/^zkl-server: DAMAGE: part of the log is unreadable, and there is no other server/m);
    // The damage is remembered: a second start does not mistake the truncated log for a complete
    // one.
    expect((await endOf(zklServer(cleanup, ...args))).code).toBe(4);
  });
});

/** Flips one bit in the first occurrence of `mark` in the files of the data directory. */
async function flipABit(folder: string, mark: string): Promise<void> {
  for (const [name, content] of await contentsOf(folder)) {
    const at = content.indexOf(mark);
    if (at < 0) continue;
    content.writeUInt8(content.readUInt8(at) ^ 1, at);
    await writeFile(join(folder, name), content);
    return;
  }
  throw new Error(`${mark} stands nowhere`);
}

async function digestsOf(folder: string): Promise<Map<string, string>> {
  const contents = await contentsOf(folder);
  return new Map([...contents].map(([name, content]) => [name, createHash('sha256').update(content).digest('hex')]));
}

async function contentsOf(folder: string): Promise<Map<string, Buffer>> {
  const names = (await readdir(folder, { withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ name }) => name);
  return new Map(
    await Promise.all(
      names.sort().map(async (name): Promise<[string, Buffer]> => [name, await readFile(join(folder, name))]),
    ),
  );
}

describe('zkl-server config', () => {
  it('`config print` shows the effective options and their sources, without secrets', async () => {
    await using cleanup = new Cleanup();
    const environment = { ZKL_PEER_SECRET: 'correct horse battery staple', ZKL_LIMITS_VALUE_BYTES_MAX: '2048' };
    const printed = await endOf(
      new ServerProcess(
        cleanup,
        [process.execPath, ...NODE_ARGS, 'config', 'print', '--json', '--port', '7009'],
        environment,
      ),
    );
    expect(printed.code).toBe(0);
    expect(printed.stdout).not.toContain('horse');
    expect(JSON.parse(printed.stdout)).toMatchObject({
      options: {
        port: 7009,
        peerSecret: '(secret)',
        members: { 1: '127.0.0.1:7009' },
        limits: { valueBytesMax: 2048 },
      },
      origins: { port: '--port', peerSecret: 'ZKL_PEER_SECRET', 'limits.valueBytesMax': 'ZKL_LIMITS_VALUE_BYTES_MAX' },
    });
  });

  it('`config check` prints the warnings that a start would log', async () => {
    await using cleanup = new Cleanup();
    const file = join(await temporaryDirectory(cleanup), 'zkl.yaml');
    await writeFile(file, 'logLevel: info\n');
    const args = ['config', 'check', '--config', file, '--data-dir', '~/data'];
    const { code, stderr } = await endOf(
      new ServerProcess(cleanup, [process.execPath, ...NODE_ARGS, ...args], { ZKL_TYPO: '1' }),
    );
    expect(code).toBe(0);
    for (const words of ['ZKL_TYPO', 'expands "~"']) {
      expect(stderr).toContain(words);
    }
  });

  it('beyond loopback, `config check` fails without a policy, and passes with each flag that it names', async () => {
    await using cleanup = new Cleanup();
    const policy = join(await temporaryDirectory(cleanup), 'policy.yaml');
    await writeFile(policy, 'enforce: false\n');
    const check = (...flags: string[]) => endOf(zklServer(cleanup, 'config', 'check', '--host', '*', ...flags));
    const { code, stderr } = await check();
    expect(code).toBe(2);
    const flags = [...stderr.matchAll(/^.* (--.*)$/gm)].map(([, line]) => line!.replace('policy.yaml', policy));
    expect(await Promise.all(flags.map((line) => check(...line.split(/ (.*)/, 2))))).toMatchObject([
      { code: 0, stderr: expect.stringContaining('has full access') as string },
      { code: 0, stderr: '' },
    ]);
  });

  it('`config check` exits with 0 for valid options and with 2 for invalid ones', async () => {
    await using cleanup = new Cleanup();
    expect((await endOf(zklServer(cleanup, 'config', 'check'))).code).toBe(0);
    expect(await endOf(zklServer(cleanup, 'config', 'check', '--log-level', 'loud'))).toMatchObject({
      code: 2,
      stdout: '',
    });
  });
});
