/**
 * Limits that depend on each other are often in packages that cannot import one another, or in the
 * chart. This test states their relations, so that no limit can be changed alone.
 */
import { expect, it } from 'vitest';
import { WRITE_SILENCE_MAX_MS } from '../../packages/cli/src/kubernetes/kubernetes-api.ts';
import { PINGS_A_TIMEOUT } from '../../packages/client-sdk/src/client/session/ping-delay.ts';
import { ENDS_WITH_CONNECTION_MS } from '../../packages/client-sdk/src/client/session/zkl-session.ts';
import {
  ENDPOINTS_MAX,
  REPLIES_KEPT_MAX,
  TIMEOUT_MS_MAX,
} from '../../packages/client-sdk/src/engine/shared/resolve-options.ts';
import { LAYOUT } from '../../packages/client-sdk/src/engine/stream/connection/session-stream.ts';
import { BYTES_MAX as SHARED_WINDOW_BYTES } from '../../packages/client-sdk/src/engine/stream/shared-send-window.ts';
import { SILENCE_MAX_MS } from '../../packages/client-sdk/src/engine/stream/writes/write-identity.ts';
import { RECIPE_TIMEOUT_MS } from '../../packages/client-sdk/src/recipes/internal/ownership/own-znode.ts';
import { PAYLOAD_BYTES_MAX } from '../../packages/consensus/src/node/log-store-checks.ts';
import { BODY_BYTES_MAX } from '../../packages/server/src/backup/frames.ts';
import { CLOCK_EPOCHS } from '../../packages/server/src/backup/restore/restore-epoch.ts';
import { REQUEST_ARRIVES_MS } from '../../packages/server/src/compose/compose-api.ts';
import { DISK_WAIT_MS } from '../../packages/server/src/compose/server-diagnostics.ts';
import { REPORT_WAIT_MS } from '../../packages/server/src/coordination/inspect/collect-server-reports.ts';
import { WriteWindow } from '../../packages/server/src/coordination/request/write-window.ts';
import { SETTLING_SHARE } from '../../packages/server/src/coordination/session/session-tracker.ts';
import {
  STREAM_LAYOUT,
  TOUCHES_IN_FLIGHT_MAX,
} from '../../packages/server/src/coordination/stream/stream-attachment.ts';
import {
  ELECTIONS_SURVIVED,
  MESSAGE_OPERATIONS_MAX,
} from '../../packages/server/src/coordination/stream/stream-limits.ts';
import { ENDPOINTS_MAX as EMBEDDED_ENDPOINTS_MAX } from '../../packages/server/src/embedded/embedded-clients.ts';
import { PACKED_BYTES, leastBuffers, writeBytesMax } from '../../packages/server/src/options/message-sizes.ts';
import { PORT_LIMITS } from '../../packages/server/src/options/port-limits.ts';
import { resolveOptions } from '../../packages/server/src/options/resolve-options.ts';
import { DNS_WAIT_MS } from '../../packages/server/src/peer/connection/member-lookup.ts';
import { PEER_LIMITS } from '../../packages/server/src/peer/peer-limits.ts';
import { RESTORE_EPOCHS } from '../../packages/server/src/replica/identity/find-mismatch.ts';
import { DEFAULT_LIMITS } from '../../packages/state-machine/src/limits.ts';
import {
  MAY_USE_RESERVE,
  PATH_BYTES_MAX,
  SESSION_TIMEOUT_MS_MAX,
  SHORT_PATH_BYTES_MAX,
  VALUE_BYTES_LIMIT_MAX,
} from '../../packages/wire/src/limits.ts';
import { DEFAULT_FRONT_END_LIMITS } from '../../packages/zookeeper/src/limits.ts';
import { readSource } from './support.ts';

const { timing } = resolveOptions({});
const { clientRetentionMs, repliesPerClientMax } = DEFAULT_LIMITS;
const largestWrite = writeBytesMax({ valueBytesMax: VALUE_BYTES_LIMIT_MAX, ...leastBuffers(VALUE_BYTES_LIMIT_MAX) });
const HELM_TIMEOUT_MS = 300_000;

/** The first number of seconds after `prefix` in a file of the chart, in milliseconds. */
const chartMs = (file: string, prefix: string): number =>
  1_000 * Number(new RegExp(`${prefix} (\\d+)`).exec(readSource(`deploy/helm/zkl/${file}`))?.[1]);
const podMs = (prefix: string): number => chartMs('templates/servers.yaml', prefix);

it.each<[string, number, '<' | '<=' | '=', number]>([
  ['client and server have one stream layout', LAYOUT, '=', STREAM_LAYOUT],
  ['a client knows how many replies are kept for it', REPLIES_KEPT_MAX, '=', repliesPerClientMax],
  ['a client renews its id long before it is forgotten', 2 * SILENCE_MAX_MS, '<=', clientRetentionMs],
  ["a client's batch has few enough operations", PACKED_BYTES / 2, '<=', MESSAGE_OPERATIONS_MAX],
  ["a client's sessions send what a server admits", SHARED_WINDOW_BYTES, '=', new WriteWindow().limits.queueBytes],
  ["a recipe's timeout is the longest valid one", RECIPE_TIMEOUT_MS, '=', TIMEOUT_MS_MAX],
  ['a client accepts the endpoints of an embedded server', EMBEDDED_ENDPOINTS_MAX, '<=', ENDPOINTS_MAX],
  ['a live stream sends a heartbeat before a new leader settles', 1 / PINGS_A_TIMEOUT, '<', SETTLING_SHARE],
  ['the heartbeats of one timeout can be in flight together', PINGS_A_TIMEOUT, '<=', TOUCHES_IN_FLIGHT_MAX],
  [
    "a client assumes the servers' default for endsWithConnection",
    ENDS_WITH_CONNECTION_MS,
    '=',
    ELECTIONS_SURVIVED * timing.electionTimeoutMs,
  ],
  ['no session timeout looks like the mark for the reserve', SESSION_TIMEOUT_MS_MAX, '<', MAY_USE_RESERVE],
  ['V8 hashes the longest path', PATH_BYTES_MAX, '<=', 16_383],
  ['wire and state machine agree on short paths', SHORT_PATH_BYTES_MAX, '=', DEFAULT_LIMITS.pathBytesMax],
  ["a ZooKeeper connection's replies are all kept", DEFAULT_FRONT_END_LIMITS.requestsMax, '<', repliesPerClientMax],
  ['the largest value fits into a write', VALUE_BYTES_LIMIT_MAX, '<', largestWrite],
  ['the largest write fits into a peer frame', largestWrite, '<', PEER_LIMITS.frameBytesMax],
  ['the largest write fits into a backup frame', largestWrite, '<', BODY_BYTES_MAX],
  ['the largest peer frame fits into the log', PEER_LIMITS.frameBytesMax, '<', PAYLOAD_BYTES_MAX],
  ["the largest peer frame fits into a peer's buffer", PEER_LIMITS.frameBytesMax, '<', PEER_LIMITS.bufferedBytesMax],
  ['a handshake can wait for a probe', PEER_LIMITS.probeTimeoutMs, '<', PEER_LIMITS.handshakeTimeoutMs],
  ['DNS leaves half of the connect timeout', 2 * DNS_WAIT_MS, '<=', PEER_LIMITS.connectTimeoutMs],
  ['a report does not miss its deadline for the disk', 2 * DISK_WAIT_MS, '<', REPORT_WAIT_MS],
  ['node:http accepts the timeouts of the port', PORT_LIMITS.headersTimeoutMs, '<=', PORT_LIMITS.requestTimeoutMs],
  ['all protocols give a request the same time to arrive', REQUEST_ARRIVES_MS, '=', PORT_LIMITS.requestTimeoutMs],
  ['restores from the same data stay in one range of epochs', CLOCK_EPOCHS, '<', RESTORE_EPOCHS],
  [
    'a pod has time for its hook, the handover of its vote and its requests',
    podMs('--wait,') + 2 * timing.shutdownGraceMs,
    '<',
    podMs('terminationGracePeriodSeconds:'),
  ],
  ['the startup probe outlasts admission webhooks', WRITE_SILENCE_MAX_MS, '<', podMs('webhooks.\\s+timeoutSeconds:')],
  [
    'the Job for the secrets ends before Helm gives up',
    chartMs('templates/_secrets.tpl', 'activeDeadlineSeconds:'),
    '<',
    HELM_TIMEOUT_MS,
  ],
])('%s', (_, left, relation, right) => {
  if (relation === '=') expect(left).toBe(right);
  else if (relation === '<') expect(left).toBeLessThan(right);
  else expect(left).toBeLessThanOrEqual(right);
});
