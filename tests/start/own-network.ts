import { execFile, spawn, spawnSync } from 'node:child_process';
import type { Socket } from 'node:dgram';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { NameServer } from '../sdk/cluster/name-server.ts';
import { type Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { ServerProcess } from '../support/server-process.ts';

/**
 * Sets up the namespace. ARP is disabled, so packets to an unused address get no response at all.
 */
const SET_UP = `set -e
ip link set lo up
ip link add eth0 type veth peer name nowhere
ip address add 10.77.0.1/24 dev eth0
ip link set eth0 arp off up
ip link set nowhere up
mount -t tmpfs none /mnt
printf 'nameserver 127.0.0.1\nsearch svc.test\noptions ndots:5\n' >/mnt/resolv.conf
echo 'hosts: files dns' >/mnt/nsswitch.conf
for file in resolv.conf nsswitch.conf; do mount --bind /mnt/$file /etc/$file; done
umount /mnt
if [ -d /run/nscd ]; then mount -t tmpfs none /run/nscd; fi
exec "$@"`;
const UNSHARE = ['--map-root-user', '--net', '--mount', 'sh', '-c', SET_UP, 'sh'];

/**
 * A script that passes a socket on the DNS port to its parent, and keeps the namespaces alive until
 * the parent exits.
 */
const HOLDER = `const socket = require('dgram').createSocket('udp4');
socket.bind(53, '127.0.0.1', () => process.send('', socket, () => socket.close()));
process.on('disconnect', () => process.exit());`;

/** Returns why this machine cannot create an `OwnNetwork`, or undefined if it can. */
export function whyNoNetwork(): string | undefined {
  const { status, error, stderr } = spawnSync('unshare', [...UNSHARE, 'nsenter', '--version'], { encoding: 'utf8' });
  return status === 0 ? undefined : `network and mount namespaces cannot be made: ${error?.message ?? stderr}`;
}

/**
 * An isolated network namespace with its own DNS, for a cluster of three. Server n has the host
 * name `zkl-n`, the port 700n and the admin port 707n.
 */
export class OwnNetwork {
  readonly dns: NameServer;
  /**
   * The `RES_OPTIONS` for servers started from now on. The default matches the systemd unit and the
   * image.
   */
  resolverOptions = 'timeout:1 attempts:2';
  readonly #cleanup: Cleanup;
  readonly #enter: readonly string[];
  readonly #folder: string;
  readonly #program: string;

  private constructor(cleanup: Cleanup, parts: { pid: number; socket: Socket; folder: string; program: string }) {
    this.dns = new NameServer(parts.socket);
    cleanup.add(() => this.dns[Symbol.asyncDispose]());
    this.#cleanup = cleanup;
    this.#enter = ['--target', `${parts.pid}`, '--user', '--preserve-credentials', '--net', '--mount'];
    this.#folder = parts.folder;
    this.#program = parts.program;
  }

  /** @param program - The path of the bundled `zkl-server`. */
  static async make(cleanup: Cleanup, program: string): Promise<OwnNetwork> {
    const folder = await temporaryDirectory(cleanup);
    await writeFile(join(folder, 'secret'), 'only for this network\n');
    const holder = spawn('unshare', [...UNSHARE, process.execPath, '-e', HOLDER], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    cleanup.add(() => void holder.kill());
    const [, socket] = (await once(holder, 'message')) as [string, Socket];
    return new OwnNetwork(cleanup, { pid: holder.pid!, socket, folder, program });
  }

  /** Runs a command inside the network, and returns its stdout. Rejects if it fails. */
  async run(...command: string[]): Promise<string> {
    return (await this.outputsOf(...command)).stdout;
  }

  /** Like `run`, but also returns stderr. */
  outputsOf(...command: string[]): Promise<{ stdout: string; stderr: string }> {
    return promisify(execFile)('nsenter', [...this.#enter, ...command]);
  }

  /** Adds the address 10.77.0.`host` to the network interface, or removes it. */
  async address(change: 'add' | 'delete', host: number): Promise<void> {
    await this.run('ip', 'address', change, `10.77.0.${host}/24`, 'dev', 'eth0');
  }

  /** Makes a server's DNS name resolve to 10.77.0.`host`. */
  name(id: number, host: number): void {
    this.dns.addresses.set(`zkl-${id}.zkl.test`, `10.77.0.${host}`);
  }

  start(id: number, ...flags: string[]): ServerProcess {
    const machine = ['unshare', '--uts', 'sh', '-c', `hostname zkl-${id} && exec "$@"`, 'sh'];
    const command = ['nsenter', ...this.#enter, ...machine, process.execPath, this.#program, ...flags];
    return new ServerProcess(this.#cleanup, command, {
      RES_OPTIONS: this.resolverOptions,
      ZKL_SERVER_ID: 'hostname',
      ZKL_MEMBERS: [1, 2, 3].map((n) => `${n}=zkl-${n}.zkl.test:700${n}`).join(),
      ZKL_PEER_SECRET_FILE: join(this.#folder, 'secret'),
      ZKL_REQUIRE_POLICY: 'false',
      ZKL_DATA_FOLDER: join(this.#folder, `${id}`),
      ZKL_ADMIN_ADDRESS: `*:707${id}`,
    });
  }
}

/** Stops a server gracefully with SIGTERM, and resolves with its exit code. */
export function stop(server: ServerProcess): Promise<number | null> {
  server.child.kill('SIGTERM');
  return server.ended;
}
