/**
 * Sets up a container with a real systemd, using the manual's commands. The two other members run
 * from the same files without systemd, because several instances would share a control group.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { createNetwork, type Host } from '../network.ts';
import { blocksOf, childOf, kill, PATIENTLY, report, ROOT, run, start } from '../support.ts';
import { need, PATH, unpackDebian } from './prepare.ts';

/** Runs a script on the machine, as root. */
type Machine = (script: string) => Promise<string>;

const [makeSecrets = '', install = '', status = ''] = blocksOf('deploy', 'systemd');
const asOps = status.split('\n')[0];
const cleanup = new Cleanup();
const otherMembers = new Cleanup();
const show = (property: string) => db1(`systemctl show zkl --value --property=${property}`);
const allServe = () => expect.poll(() => db1(status), PATIENTLY).toMatch(/3 of 3 (servers|voters) are serving/);
let folder: string;
let hosts: readonly Host[];
let db1: Machine;

async function boot(name: string, enter: readonly string[], names: string): Promise<Machine> {
  const files = join(folder, name);
  await unpackDebian(files);
  writeFileSync(join(files, 'etc/hostname'), `${name}\n`);
  writeFileSync(join(files, 'etc/hosts'), names);
  const copied = [`--bind-ro=${ROOT}/deploy:/srv/deploy`, `--bind-ro=${folder}/secrets:/srv/secrets`];
  const options = ['--boot', '--register=no', '--keep-unit', '--console=pipe', '--resolv-conf=off', ...copied];
  const container = start([...enter, 'systemd-nspawn', `--directory=${files}`, ...options]);
  cleanup.add(() => kill(container, 'SIGTERM'));
  const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin' };
  const machine: Machine = async (script) => {
    const init = childOf(container);
    if (init === undefined) throw new Error(`${name} does not run: ${container.log()}`);
    return run(['nsenter', `--target=${init}`, '--all', 'sh', '-ec', `cd /srv/deploy/..\n${script}`], { env });
  };
  await vi.waitFor(() => machine('systemctl is-active multi-user.target'), PATIENTLY);
  return machine;
}

/** Starts db2 and db3, without data. */
function startOtherMembers(): void {
  for (const [at, { enter }] of hosts.slice(1).entries()) {
    const member = start([
      ...[...enter, 'bwrap', '--unshare-uts', '--hostname', `db${at + 2}`, '--die-with-parent', '--clearenv'],
      ...['--ro-bind', join(folder, 'db1'), '/', '--tmpfs', '/var/lib/zkl', '--proc', '/proc', '--dev', '/dev'],
      ...['--setenv', 'PATH', '/usr/local/bin', 'zkl-server', '--config', '/etc/zkl/zkl.yaml'],
    ]);
    otherMembers.add(() => kill(member));
  }
}

beforeAll(async () => {
  need('systemd-nspawn', 'bwrap');
  folder = await temporaryDirectory(cleanup);
  await run(['sh', '-c', makeSecrets], { cwd: folder, env: { PATH } });
  const network = await createNetwork(cleanup);
  hosts = [await network.addHost(), await network.addHost(), await network.addHost()];
  const names = `127.0.0.1 localhost\n${hosts.map(({ address }, at) => `${address} db${at + 1}.example\n`).join('')}`;
  db1 = await boot('db1', hosts[0]!.enter, names);
  cleanup.add(() => otherMembers[Symbol.asyncDispose]());
});
beforeEach(({ onTestFailed }) => onTestFailed(async () => report(await db1('journalctl -o cat -n 30'))));
afterAll(() => cleanup[Symbol.asyncDispose]());

it('three machines that are installed from the same files form a cluster', async () => {
  await db1(`umask 077\n${install}`);
  startOtherMembers();
  expect(await db1('systemd-analyze verify zkl.service zkl-backup.service zkl-backup.timer 2>&1')).toBe('');
  await allServe();
  expect(await db1(`stat --format=%U /proc/${await show('MainPID')}`)).toBe('zkl');
  await db1(`${asOps}; zkl create /saved < /dev/null`);
});

it('systemctl reload loads a renewed certificate without restarting the process', async () => {
  const pid = await show('MainPID');
  await run(['zkl', 'cert', 'cluster', '--renew'], { cwd: folder, env: { PATH } });
  await db1('install -m 640 -g zkl secrets/server.* /etc/zkl; systemctl reload zkl');
  await expect.poll(() => db1('journalctl -u zkl -o cat'), PATIENTLY).toContain('"event":"reloaded"');
  expect(await show('MainPID')).toBe(pid);
});

it.each(['systemctl kill --signal=KILL zkl', 'systemctl restart zkl; systemctl reload zkl || true'])(
  'systemd restarts the server after: %s',
  async (script) => {
    const pid = await show('MainPID');
    await db1(script);
    await allServe();
    expect(await show('MainPID')).not.toBe(pid);
  },
);

it('a server that has lost its disk fetches the data, with its configuration unchanged', async () => {
  await db1('systemctl stop zkl; rm -r /var/lib/zkl; systemctl start zkl');
  await allServe();
  expect(await db1(`${asOps}; zkl ls / --server 1`)).toContain('saved');
});

it('the backup timer is scheduled, and only the newest seven backups are kept', async () => {
  expect(await db1('systemctl show zkl-backup.timer -p NextElapseUSecRealtime')).toMatch(/ 0[23]:\d\d:\d\d/);
  const seen = new Set<string>();
  for (let night = 1; night <= 8; night++) {
    await db1(`${asOps}; zkl set /saved ${night}; systemctl reset-failed; systemctl start zkl-backup`);
    const kept = (await db1('ls /var/lib/zkl-backup')).split('\n');
    for (const name of kept) seen.add(name);
    expect([seen.size, kept]).toEqual([night, [...seen].slice(-7)]);
  }
});

it('the zkl-follow unit copies each write, and stops cleanly', async () => {
  await db1('systemctl start zkl-follow');
  await expect.poll(() => db1('ls /var/lib/zkl-follow'), PATIENTLY).toMatch(/\.zklb$/m);
  await db1(`${asOps}; zkl create /followed < /dev/null`);
  const records = '/opt/zkl/bin/zkl-server inspect --records /var/lib/zkl-follow';
  await expect.poll(() => db1(records), PATIENTLY).toContain('/followed');
  expect(await db1('systemctl stop zkl-follow; systemctl is-failed zkl-follow || true')).toBe('inactive');
});

it("the manual's commands restore the cluster from one surviving server of three", async () => {
  await db1(`${asOps}; zkl create /survived < /dev/null`);
  await otherMembers[Symbol.asyncDispose]();
  await db1(blocksOf('restore', 'Under systemd')[0]!);
  startOtherMembers();
  await allServe();
  expect(await db1(`${asOps}; zkl ls / --server 2`)).toContain('survived');
});

it('systemctl stop exits with 0, and systemd does not restart a server with an invalid option', async () => {
  await db1('systemctl stop zkl');
  expect([await show('Result'), await show('ExecMainStatus')]).toEqual(['success', '0']);
  await db1('echo "misspelt: 1" >>/etc/zkl/zkl.yaml; systemctl start zkl');
  await expect.poll(() => show('SubState'), PATIENTLY).toBe('failed');
  expect(await show('ExecMainStatus')).toBe('2');
});

it.each([
  [0, 'dead'],
  [1, 'auto-restart'],
  [2, 'failed'],
  [3, 'auto-restart'],
  [4, 'failed'],
])('exit code %i leaves the unit in the state %s', async (code, state) => {
  await db1(`systemctl stop zkl; mkdir -p /run/systemd/system/zkl.service.d; cd /run/systemd/system/zkl.service.d
    printf '[Service]\\nExecStart=\\nExecStart=/bin/sh -c "exit ${code}"\\n' >exit.conf
    systemctl daemon-reload; systemctl start zkl || true`);
  const stateNow = async () => [await show('ExecMainStatus'), await show('SubState')];
  await expect.poll(stateNow, PATIENTLY).toEqual([String(code), state]);
});
