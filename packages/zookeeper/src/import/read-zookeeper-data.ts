/**
 * Reads the data of a stopped ZooKeeper server, version 3.4 to 3.9, for `zkl-server import`. A copy
 * through the client protocol would lose versions, zxids and the counters of sequential znodes, so
 * the import reads ZooKeeper's snapshots and transaction logs.
 */
import { connect } from 'node:net';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { ClusterLimits } from '@zkl/wire';
import { findDataFiles, type OnFileProgress } from './data-files.ts';
import { ImportError } from './import-error.ts';
import { replayFiles, type Replayed } from './replay.ts';

/** Leaves room for the epochs of the new cluster within a signed 64-bit zxid. */
const EPOCH_MAX = 2_000_000_000;
const PASSWORD_WARNING =
  'As in ZooKeeper, the password of a kept session can be computed from its id, which its ephemeral znodes show. ' +
  'The right "observe" shows the ids of all sessions. ' +
  'Until its client restarts, any other ZooKeeper client can take the session over or close it.';

const PROBE_TIMEOUT_MS = 1_000;
/** ZooKeeper's responses to `srvr`: its status, "not serving" and "not in the whitelist". */
const ZOOKEEPER_RESPONSE = /zookeeper|whitelist/i;
const RESPONSE_CHARS_MAX = 256;

/** A host and a port. */
export interface ProbedAddress {
  readonly host: string;
  readonly port: number;
}

export interface ReadOptions {
  /** ZooKeeper's `dataDir`, and its `dataLogDir` if it has one. */
  readonly directories: readonly string[];
  /** The limits of the new cluster. */
  readonly limits: ClusterLimits;
  readonly dataBytesMax: number;
  /** Whether the caller will keep the sessions. They are always read. */
  readonly keepSessions: boolean;
  /** Accept a snapshot without a transaction log, although later writes are then lost. */
  readonly withoutLog?: boolean | undefined;
  /** The option `zookeeper.enabled`. */
  readonly isProtocolEnabled: boolean;
  /** Why an ACL at this path would protect nothing in the new cluster. Undefined if it would. */
  readonly aclBypass: (path: string) => string | undefined;
  /** The addresses of the new cluster, at which ZooKeeper must no longer run. */
  readonly addresses: readonly ProbedAddress[];
  readonly onFileProgress?: OnFileProgress | undefined;
}

export interface ZooKeeperData extends Replayed {
  /** The highest epoch that ZooKeeper's clients may have seen. */
  readonly epochMax: number;
}

/**
 * Builds a state machine from ZooKeeper's files, which it only reads.
 *
 * @throws ImportError, or an error of the file system.
 */
export async function readZooKeeperData(options: ReadOptions): Promise<ZooKeeperData> {
  const { directories, limits, addresses, onFileProgress } = options;
  if (options.keepSessions && !options.isProtocolEnabled) {
    refuse('with --keep-sessions, set zookeeper.enabled on every server, or no client could continue its session');
  }
  await Promise.all(addresses.map(refuseRunningZooKeeper));
  const files = await findDataFiles(directories, onFileProgress);
  const replayed = await replayFiles(files, limits, options.withoutLog).finally(async () => {
    // This also replaces an error about damage, because a file that is being written looks damaged.
    if ((await findDataFiles(directories)).fingerprint === files.fingerprint) return;
    refuse('the files changed while they were read: stop ZooKeeper first');
  });
  const { state } = replayed;
  const epochMax = Math.max(files.acceptedEpoch, state.appliedZxid.epoch);
  if (epochMax > EPOCH_MAX) refuse(`ZooKeeper has reached epoch ${epochMax}, but zkl needs one below ${EPOCH_MAX}`);
  checkOptions(state, options);
  const warnings = [...replayed.warnings];
  if (!options.isProtocolEnabled) warnings.push('To serve ZooKeeper clients, set zookeeper.enabled on every server.');
  if (options.keepSessions && state.sessionCount > 0) warnings.push(PASSWORD_WARNING);
  return { state, epochMax, warnings };
}

/** Rejects data that the new cluster could not serve as ZooKeeper did. */
function checkOptions(state: ZnodeStateMachine, { limits, dataBytesMax, keepSessions, aclBypass }: ReadOptions): void {
  const { dataBytes, sessionCount } = state;
  if (dataBytes > dataBytesMax) {
    refuse(`the znodes take ${dataBytes} bytes, but limits.dataBytesMax is ${dataBytesMax}: raise it, or add memory`);
  }
  if (keepSessions && sessionCount > limits.sessionsMax) {
    refuse(
      `there are ${sessionCount} sessions, but limits.sessionsMax is ${limits.sessionsMax}: raise it on every server`,
    );
  }
  for (const path of state.pathsWithAcl()) {
    const bypass = aclBypass(path);
    if (bypass !== undefined) refuse(`${JSON.stringify(path)} has an ACL, but ${bypass}`);
  }
}

function refuse(message: string): never {
  throw new ImportError('CONFIGURATION', message);
}

async function refuseRunningZooKeeper({ host, port }: ProbedAddress): Promise<void> {
  if (port === 0) return;
  let response = '';
  await new Promise((resolve) => {
    const socket = connect(port, host, () => socket.write('srvr'));
    const timer = setTimeout(() => socket.destroy(), PROBE_TIMEOUT_MS);
    socket.on('data', (bytes) => {
      response += bytes.toString('latin1');
      if (response.length >= RESPONSE_CHARS_MAX) socket.destroy();
    });
    socket.on('error', () => undefined).on('close', () => resolve(clearTimeout(timer)));
  });
  if (!ZOOKEEPER_RESPONSE.test(response)) return;
  refuse(
    `ZooKeeper is still running at ${host}:${port}. Stop its followers, then its leader, and use the leader's files`,
  );
}
