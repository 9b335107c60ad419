import { execFileSync, spawnSync } from 'node:child_process';
import { chmod, chown, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { endOf, NODE_ARGS, ServerProcess, zklServer } from '../support/server-process.ts';
import { stop } from './own-network.ts';

const SERVER = [process.execPath, ...NODE_ARGS, '--port', '0'];
const works = ([program = '', ...args]: readonly string[]): boolean => spawnSync(program, args).status === 0;

/**
 * A Python wrapper that runs a command with socket(AF_INET6) failing with EAFNOSUPPORT, as with
 * `ipv6.disable=1`.
 */
const NO_IPV6 = `import ctypes, os, struct, sys
socket = {'x86_64': 41, 'aarch64': 198}[os.uname().machine]
LOAD, EQUAL, RETURN, ERRNO, ALLOW = 0x20, 0x15, 0x06, 0x50000, 0x7fff0000
steps = [(LOAD, 0, 0, 0), (EQUAL, 0, 3, socket), (LOAD, 0, 0, 16), (EQUAL, 0, 1, 10),
         (RETURN, 0, 0, ERRNO | 97), (RETURN, 0, 0, ALLOW)]
code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *step) for step in steps))
assert ctypes.CDLL(None).prctl(22, 2, struct.pack('HP', len(steps), ctypes.addressof(code))) == 0
os.execvp(sys.argv[1], sys.argv[1:])`;

/** Only root can read the build directory, so the process switches user after it has loaded. */
const AS_NOBODY = `data:text/javascript,process.on('newListener', (event) => {
  if (event === 'SIGTERM') { process.setgroups([]); process.setgid(65534); process.setuid(65534); }
})`;

it('a server listens on all addresses of a machine without IPv6', async ({ skip }) => {
  const machine = ['unshare', '--map-root-user', '--net', 'python3', '-c', NO_IPV6];
  skip(!works([...machine, 'true']), 'it needs namespaces, seccomp and python3');
  await using cleanup = new Cleanup();
  const command = [...machine, ...SERVER, '--require-policy=false', '--data-folder', await temporaryDirectory(cleanup)];
  const server = new ServerProcess(cleanup, [...command, '--host', '*', '--admin-address', '[::]:7070']);
  expect((await server.event('admin_listening')).address).toBe('0.0.0.0:7070');
  expect((await server.event('serving')).address).toMatch(/^0\.0\.0\.0:/);
  await stop(server);
  await expectRefusal([...command, '--host', '::1'], 'ADDRESS_NOT_AVAILABLE: ::1 needs IPv6');
});

it('a server names the owner of a file that it cannot access, and starts once the ownership is fixed', async ({
  skip,
}) => {
  skip(process.getuid?.() !== 0, 'only root can make files of two users');
  await using cleanup = new Cleanup();
  const folder = await temporaryDirectory(cleanup);
  const ofRoot = zklServer(cleanup, '--port', '0', '--data-folder', folder);
  await ofRoot.event('serving');
  await stop(ofRoot);
  const command = [process.execPath, '--import', AS_NOBODY, ...SERVER.slice(1), '--data-folder'];
  await expectRefusal([...command, join(folder, 'below')], `${folder} belongs to root with mode 700`);
  execFileSync('chown', ['-R', '65534', folder]);
  const log = (await readdir(folder)).find((name) => name.startsWith('log-'))!;
  for (const [name, mode] of Object.entries({ '.': '711', history: '640', [log]: '644' })) {
    const path = join(folder, name);
    await chown(path, 0, 0);
    await chmod(path, mode);
    const words = `${path} belongs to root with mode ${mode}, and this process runs as user 65534`;
    await expectRefusal([...command, folder], words);
    await chown(path, 65534, 0);
  }
  await new ServerProcess(cleanup, [...command, folder]).event('serving');
});

it('a server reports that its data volume is read-only', async ({ skip }) => {
  await using cleanup = new Cleanup();
  const folder = await temporaryDirectory(cleanup);
  const mount = 'mount -t tmpfs -o ro none "$0" && exec "$@"';
  const machine = ['unshare', '--map-root-user', '--mount', 'sh', '-c', mount, folder];
  skip(!works([...machine, 'true']), 'it needs a mount namespace');
  await expectRefusal([...machine, ...SERVER, '--data-folder', folder], 'its file system is read-only');
});

async function expectRefusal(command: readonly string[], words: string): Promise<void> {
  await using cleanup = new Cleanup();
  const { code, stderr } = await endOf(new ServerProcess(cleanup, command));
  expect(stderr).toContain(words);
  expect(code).toBe(2);
}
