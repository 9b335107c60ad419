import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ensureAuthority, ensureCertificate } from '@zkl/server/internal/certificates';
import { SERVER_NODE_FLAGS } from '@zkl/server/internal/command-line';
import { policyWith } from '../../benchmark-policy.ts';
import { keyOf } from '../../sdk-load/protocol.ts';
import { askHttp, metricIn, type Place, type Role, type ServerKind } from './system.ts';

interface Status {
  readonly serving?: boolean;
  readonly role?: string;
  readonly epoch?: number;
}

const endpoint = ({ ports }: Place): string => `127.0.0.1:${ports[0]}`;

/**
 * zkl's server with its defaults.
 *
 * @param program - The bundled server.
 * @param extra - Additional flags.
 */
export function zklServers(program: string, extra: readonly string[] = []): ServerKind {
  const started = new Set<string>();
  return {
    system: 'zkl',
    portsEach: 1,
    endpoint,
    async prepare(place, all) {
      const isNew = !started.has(place.folder);
      started.add(place.folder);
      const members = all.map((each) => `${each.id}=${endpoint(each)}`).join(',');
      const flags = ['--server-id', String(place.id), '--members', members, '--data-folder', place.folder];
      const first = isNew ? ['--initial-cluster-state', 'always'] : [];
      return {
        command: process.execPath,
        args: [...SERVER_NODE_FLAGS, program, ...flags, ...first, '--log-level', 'warn', ...extra],
        // The installed program enables this cache in its launcher, which the bundle lacks.
        environment: { NODE_COMPILE_CACHE: join(dirname(program), 'compile-cache') },
      };
    },
    async role(place) {
      const { serving, role } = await statusOf(place);
      if (serving !== true) return undefined;
      return role === 'ROLE_LEADING' ? 'leading' : 'following';
    },
    epoch: async (place) => Number((await statusOf(place)).epoch),
  };
}

/**
 * zkl's server with mutual TLS for clients and peers, and a policy. Clients find `ca.pem`,
 * `ops.pem` and `ops.key` in the cluster's directory.
 */
export function secureZklServers(program: string, grants: number): ServerKind {
  const plain = zklServers(program);
  const environment = { ZKL_PEER_SECRET: randomBytes(32).toString('hex') };
  // The main port requires a certificate, so the role is read from the admin port.
  const adminAddress = ({ ports }: Place): string => `127.0.0.1:${ports[1]}`;
  return {
    ...plain,
    portsEach: 2,
    async prepare(place, all) {
      const folder = dirname(place.folder);
      const authority = await ensureAuthority(folder);
      await ensureCertificate({ folder, authority, use: 'client', names: ['zkl:ops'], fileName: 'ops' });
      const fileName = `server-${place.id}`;
      const own = await ensureCertificate({ folder, authority, use: 'server', names: ['127.0.0.1'], fileName });
      const policyFile = join(folder, `policy-${place.id}.yaml`);
      await writeFile(policyFile, policyWith(grants, keyOf));
      const { command, args } = await plain.prepare(place, all);
      const flags = [
        ...['--tls-mode', 'required', '--tls-peers', 'required', '--tls-client-certificates', 'required'],
        ...['--tls-ca-file', authority.certFile, '--tls-cert-file', own.certFile, '--tls-key-file', own.keyFile],
        ...['--auth-policy-file', policyFile, '--admin-address', adminAddress(place)],
      ];
      return { command, args: [...args, ...flags], environment };
    },
    role: (place) => roleInMetrics(adminAddress(place)),
  };
}

/** Polling the metrics instead would take CPU time from a server whose start is being timed. */
async function statusOf(place: Place): Promise<Status> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
  const text = await askHttp(`http://${endpoint(place)}/zkl.v1.ClusterService/Status`, request);
  return JSON.parse(text || '{}') as Status;
}

async function roleInMetrics(address: string): Promise<Role> {
  const text = await askHttp(`http://${address}/metrics`);
  if (metricIn(text, 'zkl_serving') !== 1) return undefined;
  return metricIn(text, 'zkl_leading') === 1 ? 'leading' : 'following';
}
