import { compareZxid, formatZxid, ZXID_ZERO, type NodeStatus } from '@zkl/consensus';
import { servesConsole } from '../api/http/console-route.ts';
import { VERSION } from '../base/version.ts';
import { ownUrl } from '../embedded/embedded-clients.ts';
import { formatAddress, isLoopback, type Members } from '../options/parse-member-addresses.ts';
import { autoAuthorityOf } from '../security/tls/auto-certificates.ts';
import type { ServerContext } from '../compose/server-context.ts';

/**
 * Warns if the host name resolves to loopback, where peers cannot connect. Debian maps a
 * machine's own name to 127.0.1.1, for example.
 */
export function warnIfUnreachable(context: ServerContext, members: Members): void {
  const { host, serverId } = context.options;
  const address = context.ownAddress();
  const others = [...members].filter(([id]) => id !== serverId).map(([, member]) => member.host);
  if (isLoopback(host) || !isLoopback(address.host) || others.every(isLoopback)) return;
  context.logger.warn(
    { event: 'unreachable', host, address: formatAddress(address) },
    `${host} resolves to ${address.host} on this machine, which no other machine can reach: set host to 0.0.0.0 or to this machine's network address`,
  );
}

/** Logs the event `listening`. */
export function logStarted(context: ServerContext, members: Members, status: NodeStatus): void {
  const { options } = context;
  const fresh = compareZxid(status.lastLogged, ZXID_ZERO) === 0;
  const lastLogged = formatZxid(status.lastLogged);
  const address = formatAddress(context.ownAddress());
  const caFile = autoAuthorityOf(options);
  const found = { dataFolder: options.dataFolder, fresh, lastLogged, tls: options.tls.mode, caFile };
  const hasConsole = servesConsole(options.console, context.accessControl.status.openToEverybody);
  const consoleUrl = hasConsole ? `${ownUrl(options, context.ownAddress())}/console/` : undefined;
  context.logger.info(
    { event: 'listening', address, consoleUrl, ...found, members: members.size, version: VERSION, pid: process.pid },
    `listening on ${address}${hasConsole ? `; web console: ${consoleUrl}` : ''}`,
  );
}
