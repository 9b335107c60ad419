import { create } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import { GetHistoryResponseSchema, VersionSchema, type Version, type HistoryService } from '@zkl/protocol';
import { PAGE_BYTES_DEFAULT, pastVersions, type PastVersion } from '@zkl/state-machine';
import type { Replica } from '../../replica/replica.ts';
import { NEEDS } from '../../security/auth/required-rights.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { rejected } from '../../base/errors/request-failure.ts';
import { pathFailure } from './request-checks.ts';
import { statToProto } from '../../coordination/watch/stat-codec.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';

/** Maximum and default number of versions in one page of GetHistory. */
const PAGE_VERSIONS_MAX = 1_000;
const PAGE_VERSIONS_DEFAULT = 100;

/** Implements HistoryService, which returns the past versions of a znode. */
export function historyService(unary: UnaryRequests, { state, history }: Replica): ServiceImpl<typeof HistoryService> {
  return {
    getHistory: ({ path, read, untilZxid, pageSize }, context) => {
      const invalid =
        pageSize <= PAGE_VERSIONS_MAX
          ? pathFailure(path, false)
          : rejected('BAD_ARGUMENTS', { path, message: `page_size must be in 0 .. ${PAGE_VERSIONS_MAX}.` });
      const respond = (header: ReturnType<UnaryRequests['header']>, permit: Permit | undefined) => {
        const failure = permit?.check(NEEDS.history, path);
        if (failure !== undefined) return failure;
        const present = state.get(path);
        const { versions, more } = pastVersions(history, path, present.kind === 'error' ? undefined : present, {
          until: untilZxid === undefined ? undefined : zxidFromBigint(untilZxid),
          limit: pageSize || PAGE_VERSIONS_DEFAULT,
          bytesMax: PAGE_BYTES_DEFAULT,
        });
        const rememberedAfterZxid = zxidToBigint(history.floor);
        const showsCallers = permit?.allows(NEEDS.callers) !== false;
        return create(GetHistoryResponseSchema, {
          ...{ header, more, rememberedAfterZxid },
          versions: versions.map((version) => versionMessage(version, showsCallers)),
        });
      };
      return unary.read(context, read, respond, invalid);
    },
  };
}

function versionMessage({ zxid, stat, data, caller = '' }: PastVersion, showsCaller: boolean): Version {
  const message = create(VersionSchema, { zxid: zxidToBigint(zxid), deleted: stat === undefined });
  if (stat !== undefined) message.stat = statToProto(stat);
  if (data !== null) message.data = data;
  if (showsCaller) message.caller = caller;
  return message;
}
