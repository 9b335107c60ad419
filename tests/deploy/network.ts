import type { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { run, start } from './support.ts';

export interface Host {
  readonly address: string;
  /** The command prefix that runs a program in this host's network namespace. */
  readonly enter: readonly string[];
}

/** An isolated network: hosts in network namespaces that are connected by one bridge. */
export interface Network {
  /** The command prefix that runs a program in the bridge's network namespace. */
  readonly enter: readonly string[];
  addHost(): Promise<Host>;
}

/** The address at which hosts reach programs in the bridge's network namespace. */
export const BRIDGE_ADDRESS = '10.77.0.1';

/** A non-root user creates the namespaces inside a user namespace, in which it is root. */
const isRoot = process.getuid?.() === 0;
export const UNSHARE = ['unshare', '--net', ...(isRoot ? [] : ['--map-root-user'])];

export async function createNetwork(cleanup: Cleanup): Promise<Network> {
  /**
   * Creates a network namespace, kept alive by a `cat` process that exits with this process at the
   * latest.
   */
  async function hold(unshare: readonly string[], script: string) {
    const holder = start([...unshare, 'sh', '-ec', `ip link set lo up; ${script}; echo ready; exec cat`]);
    cleanup.add(() => holder.child.kill());
    const said = await until('a network namespace', () => holder.log() || undefined, 60_000);
    if (said !== 'ready\n') throw new Error(said);
    const { pid } = holder.child;
    const user = isRoot ? [] : ['--user', '--preserve-credentials'];
    return { pid, enter: ['nsenter', `--target=${pid}`, '--net', ...user] };
  }

  // A new port could otherwise change the bridge's MAC address, which the hosts have cached.
  const bridge = await hold(
    UNSHARE,
    `ip link add br0 address 02:00:00:00:00:01 up type bridge; ip address add ${BRIDGE_ADDRESS}/24 dev br0`,
  );
  let last = 1;
  return {
    enter: bridge.enter,
    async addHost() {
      last += 1;
      const [address, link] = [`10.77.0.${last}`, `host${last}`];
      const { enter } = await hold(
        [...bridge.enter, 'unshare', '--net'],
        `ip link add eth0 type veth peer name ${link} netns ${bridge.pid}
         ip address add ${address}/24 dev eth0; ip link set eth0 up`,
      );
      await run([...bridge.enter, 'ip', 'link', 'set', link, 'master', 'br0', 'up']);
      return { address, enter };
    },
  };
}
