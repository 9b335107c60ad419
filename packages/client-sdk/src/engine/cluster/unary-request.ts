import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { ResponseHeader } from '@zkl/protocol/lean';
import type { UnaryMethod } from '../../transport/channel/channel.ts';
import type { ClusterView, Route } from './router.ts';
import type { Traffic } from './connection-pair.ts';
import type { ReportedIdentity } from './reported-identity.ts';

/** A reply that could be decoded but is invalid. The application sees it as `PROTOCOL`. */
export class MalformedReply extends Error {}

/** What a reply says about the cluster, apart from its result. */
export interface ReplyView extends ClusterView, Omit<ReportedIdentity, 'serverId' | 'leaderId'> {
  /** Absent in replies that have no header. */
  readonly zxid?: bigint;
}

/** A unary request about the cluster, with the information that routing and retries need. */
export interface UnaryRequest<I extends DescMessage, O extends DescMessage, T> {
  /** Default: any server. */
  readonly route?: Route;
  /** Default: `data`. */
  readonly traffic?: Traffic;
  readonly method: UnaryMethod<I, O>;
  /** A server that lacks the method is reported as too old. Default: false. */
  readonly isNew?: boolean;
  /**
   * The request changes the cluster, so an error must say whether it may have taken effect. With
   * `once`, it is not sent again after an attempt that may have. Default: it changes nothing.
   */
  readonly write?: 'idempotent' | 'once';
  /** The path to report in errors. */
  readonly path?: string;
  /** Builds the request for an attempt. Default: an empty request. */
  readonly request?: () => MessageInitShape<I>;
  /** Converts the reply into the caller's result. @throws {@link MalformedReply} */
  readonly result: (reply: MessageShape<O>, address: string) => T;
}

/** Checks for the header, which every reply has except those to Status and ListMembers. */
export function requireHeader(header: ResponseHeader | undefined): ResponseHeader {
  if (header === undefined) throw new MalformedReply('The reply has no header');
  return header;
}

/** What a reply says of the cluster, in its header if it has one. @throws {@link MalformedReply} */
export function viewOf(schema: DescMessage, reply: object): ReplyView | undefined {
  if ('header' in schema.field) return requireHeader((reply as { header?: ResponseHeader }).header);
  return 'serverId' in reply ? (reply as ReplyView) : undefined;
}
