import { decodeText } from '../../engine/codec/znode-data.ts';
import { type KeepLatest, type Layout, parentOf, type ZnodeValue, type ZnodeChange } from '../internal/znode-layout.ts';

/** Follows the path of a fenced znode. That child has the highest fencing token. */
export const TOKEN = '/token';

/** Every zxid, and so every fencing token that a cluster issues, is above this. */
const ZXID_MIN = 0x1_0000_0000n;
const TOKEN_BYTES_MAX = 32;

/** `nextTokenText` explains the prefixes. */
function parseToken(value: ZnodeValue): { token: bigint; isExternal: boolean; hasMoved: boolean } | undefined {
  const text = value && value.length <= TOKEN_BYTES_MAX ? decodeText(value).trim() : '';
  if (!/^[+-]?\d+$/.test(text)) return undefined;
  return { token: BigInt(text), isExternal: text.startsWith('+'), hasMoved: /^0\d/.test(text) };
}

/** Whether a znode is named like a fencing token, but has a number that no cluster has issued. */
export function isDoubtfulToken(path: string, value: ZnodeValue): boolean {
  const stored = path.endsWith(TOKEN) ? parseToken(value) : undefined;
  return stored !== undefined && !stored.isExternal && stored.token <= ZXID_MIN;
}

function isLowerToken(now: ZnodeValue, next: ZnodeValue): boolean {
  const [highest, other] = [parseToken(now), parseToken(next)];
  if (highest === undefined || other === undefined) return highest !== undefined;
  // A token that has replaced a copied one is later than all tokens of the other cluster.
  return highest.hasMoved === other.hasMoved ? other.token < highest.token : highest.hasMoved;
}

/** The token's change, if the write is one of `fencedSet`. */
function tokenChangeOf({ write }: ZnodeChange): ZnodeChange | undefined {
  const [value, token] = write;
  return write.length === 2 && value?.type === 'set' && token?.path === value.path + TOKEN ? token : undefined;
}

/** A lower token would admit a stale holder. */
const HIGHEST_TOKEN: KeepLatest = {
  kind: 'latest',
  value: 'independent',
  guardsParent: true,
  isRewind: isLowerToken,
  ifForgotten: 'earlier',
  attributionOf(change, { kept }) {
    const [highest, next] = [parseToken(kept), parseToken(change.after)];
    if (next === undefined) return 'other';
    if (highest !== undefined && next.token < highest.token)
      return next.hasMoved && !highest.hasMoved ? 'recipe' : 'other';
    const isZxid = next.token > ZXID_MIN && next.token <= (change.zxid ?? next.token);
    // Any other number may be the application's own.
    return isZxid || next.isExternal || tokenChangeOf(change) ? 'recipe' : 'unknown';
  },
  superseding(known, zxid, presentZxid) {
    const { token = 0n, isExternal, hasMoved } = parseToken(known) ?? {};
    if (isExternal === true || token <= ZXID_MIN || token > presentZxid) return undefined;
    return new TextEncoder().encode(`${hasMoved === true ? '0' : ''}${zxid > token ? zxid : token}`);
  },
};

/** What lock holders write is their progress, and going back would repeat their work. */
function fencedValue(tokenMzxid: bigint | undefined): KeepLatest {
  return {
    kind: 'latest',
    value: 'progress',
    isOverlay: true,
    ifForgotten: 'earlier',
    attributionOf(change, { attributionOf }) {
      // The application creates the znode, with a value from which holders would start again.
      if (change.type !== 'set') return change.type === 'created' ? 'other' : undefined;
      if (change.write.length === 0) {
        // A forgotten value is trusted only if a holder has written it, or has continued from it.
        const { zxid, next } = change;
        if (next !== undefined) return next.type === 'set' && attributionOf(next) === 'recipe' ? 'recipe' : 'unknown';
        return zxid !== undefined && zxid === tokenMzxid ? 'recipe' : 'unknown';
      }
      const token = tokenChangeOf(change);
      return token !== undefined && attributionOf(token) === 'recipe' ? 'recipe' : undefined;
    },
  };
}

export const fencingLayout: Layout = (path, { data, mzxid }, mark) => {
  if (!path.endsWith(TOKEN) || parseToken(data) === undefined) return;
  mark(path, HIGHEST_TOKEN);
  mark(parentOf(path), fencedValue(mzxid));
};
