import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { ConnectError, type HandlerContext, type ServiceImpl } from '@connectrpc/connect';
import { endOf, sameZxid } from '@zkl/consensus';
import {
  ErrorDetailSchema,
  ReadOptionsSchema,
  type BackupRequest,
  type BackupService,
  type BackupSummarySchema,
  type ReadLogRequest,
} from '@zkl/protocol';
import { NEEDS, type Requirement } from '../../security/auth/required-rights.ts';
import type { BackupOrigin, Page } from '../../backup/backup-pages.ts';
import type { BackupSender } from '../../backup/backup-sender.ts';
import { joinRecords } from '../../backup/records.ts';
import type { Coordination } from '../../coordination/coordination.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { permitOf } from '../rpc/call-context-values.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';

const LOG_PAGE_BYTES = 1 << 20;
/** Limit on concurrent ReadLog calls, each of which holds one page of the log in memory. */
const LOG_READERS_MAX = 4;

/** Dependencies of BackupService. */
export interface BackupServiceDependencies extends Pick<BackupOrigin, 'node'> {
  readonly unary: UnaryRequests;
  readonly backups: BackupSender;
  readonly coordination: Pick<Coordination, 'rollbacks'>;
}

/**
 * Implements BackupService. Each page is fetched by a separate call, so revoking a grant also stops
 * a transfer in progress.
 */
export function backupService(dependencies: BackupServiceDependencies): ServiceImpl<typeof BackupService> {
  const { unary, backups, node, coordination } = dependencies;
  const refusal = (failure: Failure): Error => toConnectError(failure, unary.leaderId);
  /** Authorizes a call, and audits its outcome. A cancellation copies nothing, so it has none. */
  const audited =
    <Request extends { readonly history: Uint8Array; readonly cancel?: boolean }, Response>(
      line: Requirement,
      serve: (request: Request, context: HandlerContext) => Promise<Response>,
    ) =>
    async (request: Request, context: HandlerContext): Promise<Response> => {
      const permit = permitOf(context);
      const denied = permit?.check(line);
      if (denied !== undefined) throw refusal(denied);
      let code: string | undefined;
      try {
        const closed = unary.closedTo(request.history);
        if (closed !== undefined) throw refusal(closed);
        return await serve(request, context);
      } catch (error) {
        code = ConnectError.from(error).findDetails(ErrorDetailSchema)[0]?.code;
        code ??= context.signal.aborted ? 'CANCELLED' : 'SYSTEM_ERROR';
        throw error;
      } finally {
        if (request.cancel !== true) permit?.auditRead(line, code);
      }
    };
  // Do a linearizable read first, so that a partitioned server cannot serve stale data as a current
  // backup.
  const catchUp = (context: HandlerContext, history: Uint8Array): Promise<unknown> =>
    unary.read(context, create(ReadOptionsSchema, { history }), (header) => header);
  let logReaders = 0;
  return {
    backup: audited(NEEDS.backup, async ({ transfer, offset, fresh, history, cancel }: BackupRequest, context) => {
      if (cancel) {
        backups.cancel(transfer);
        return {};
      }
      if (transfer === '') {
        await catchUp(context, history);
        const begun = backups.begin(fresh, permitOf(context)?.identity.caller.name, unary.state.dataBytes);
        if (typeof begun !== 'string') throw refusal(begun);
        return { transfer: begun };
      }
      const page = await backups.page(transfer, Number(offset));
      if ('code' in page) throw refusal(page);
      return { transfer, data: page.data, ...(page.end && { summary: summaryOf(page.end) }) };
    }),
    readLog: audited(NEEDS.readLog, async (request: ReadLogRequest, context) => {
      await catchUp(context, request.history);
      if (logReaders >= LOG_READERS_MAX) throw refusal(rejected('THROTTLED'));
      const { appliedZxid, digest, rules } = unary.state;
      const history = rules.historyId ?? new Uint8Array();
      const after = zxidFromBigint(request.afterZxid);
      if (coordination.rollbacks.isLost(after)) return { history, gone: true };
      const source = node.copySource;
      logReaders += 1;
      try {
        const blocks = await source.read(after, appliedZxid, LOG_PAGE_BYTES);
        if (blocks === undefined) return { history, gone: true };
        const records = joinRecords(blocks);
        await source.pace(records.byteLength);
        const last = blocks.at(-1);
        return { history, records, digest: last === undefined || sameZxid(endOf(last), appliedZxid) ? digest : '' };
      } catch (error) {
        throw refusal(rejected('NOT_SYNCED', { message: `The log cannot be read: ${(error as Error).message}` }));
      } finally {
        logReaders -= 1;
      }
    }),
  };
}

function summaryOf({ head, sha256 }: NonNullable<Page['end']>): MessageInitShape<typeof BackupSummarySchema> {
  return {
    clusterId: head.clusterId,
    history: Buffer.from(head.history ?? '', 'hex'),
    serverId: head.serverId,
    zxid: zxidToBigint(head.zxid),
    snapshotZxid: zxidToBigint(head.snapshotZxid),
    znodes: BigInt(head.znodes),
    digest: head.digest,
    sha256,
  };
}
