import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { ResponseHeader } from '@zkl/protocol/lean';
import type { UnaryMethod } from '../channel/channel.js';
import type { ClusterView, Route } from './router.js';
import type { ToldHistory } from './told-history.js';

/** A reply that could be decoded, and makes no sense. The caller meets it as `PROTOCOL`. */
export class GarbledReply extends Error {}

/** What a reply says beside its result. */
export interface ReplyView extends ClusterView, Omit<ToldHistory, 'serverId' | 'leaderId'> {
  /** Absent in replies that have no header. */
  readonly zxid?: bigint;
}

/** One question about the cluster, as routing and retries need to know it. */
export interface Question<I extends DescMessage, O extends DescMessage, T> {
  /** Default: any server. */
  readonly route?: Route;
  readonly method: UnaryMethod<I, O>;
  /** Servers of earlier releases do not know it. Default: they do. */
  readonly isNew?: boolean;
  /** For errors. */
  readonly path?: string;
  /** Makes the request of an attempt. Default: an empty one. */
  readonly request?: () => MessageInitShape<I>;
  /** The result for the caller. @throws {@link GarbledReply} */
  readonly result: (reply: MessageShape<O>, address: string) => T;
}

/** The header that stands in every reply but those to Status and ListMembers. */
export function requireHeader(header: ResponseHeader | undefined): ResponseHeader {
  if (header === undefined) throw new GarbledReply('The reply has no header');
  return header;
}

/** What a reply says of the cluster, in its header if it has one. @throws {@link GarbledReply} */
export function viewOf(schema: DescMessage, reply: object): ReplyView | undefined {
  if ('header' in schema.field) return requireHeader((reply as { header?: ResponseHeader }).header);
  return 'serverId' in reply ? (reply as ReplyView) : undefined;
}
