import type { ZnodeDescription } from '@zkl/client-sdk/inspect';
import type { QuotaResult } from '@zkl/client-sdk/web';
import { Fragment } from 'preact';
import { ago, bytes, count, duration, escapeControls, hex } from '../format.ts';
import { may, mayInCluster } from '../app-shell/connection.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { Fact } from '../ui/fact.tsx';
import { Zxid } from '../ui/zxid.tsx';
import type { Znode } from './conditional-writes.ts';

/** The path as a heading, with a link to each ancestor that the caller may read. */
export function PathHeading({ path }: { readonly path: string }) {
  const names = path === '/' ? [] : path.slice(1).split('/');
  return (
    <h1 aria-label={escapeControls(path)} tabindex={-1}>
      {path === '/' && '/'}
      {names.map((name, index) => {
        const ancestor = `/${names.slice(0, index + 1).join('/')}`;
        const text = <bdi title={escapeControls(name)}>{escapeControls(name)}</bdi>;
        return (
          <Fragment key={ancestor}>
            {index === 0 && may('read', '/') ? (
              <a class="slash" href={linkTo('tree')} aria-label="Root">
                /
              </a>
            ) : (
              <span class="slash">/</span>
            )}
            {ancestor === path ? (
              text
            ) : may('read', ancestor) ? (
              <a href={linkTo('tree', ancestor)}>{text}</a>
            ) : (
              <span>{text}</span>
            )}
          </Fragment>
        );
      })}
    </h1>
  );
}

function Moment({ atMs, zxid }: { readonly atMs: number; readonly zxid: bigint }) {
  if (atMs === 0) return <>at bootstrap</>;
  return (
    <>
      <span title={new Date(atMs).toLocaleString('en-GB')}>{ago(atMs)}</span> <Zxid of={zxid} />
    </>
  );
}

interface UsageProps {
  readonly name: string;
  readonly usage: QuotaResult;
  readonly measure: 'count' | 'bytes';
  readonly show: (amount: number) => string;
}

function Usage({ name, usage, measure, show }: UsageProps) {
  const [used, soft, hard] = [usage[measure], usage.quota?.[`${measure}Soft`], usage.quota?.[`${measure}Hard`]];
  if (soft === undefined && hard === undefined) return null;
  const tone = used >= (hard ?? Infinity) ? 'bad' : used > (soft ?? Infinity) ? 'warn' : '';
  return (
    <Fact name={name}>
      <span class={tone}>
        {show(used)}
        {hard !== undefined && ` of ${show(hard)}`}
      </span>
      {used > (hard ?? Infinity) && <small> over the hard limit, so it cannot grow</small>}
      {soft !== undefined && <small> soft limit {show(soft)}</small>}
    </Fact>
  );
}

export interface FactsProps {
  readonly znode: Znode;
  readonly usage: QuotaResult | undefined;
  readonly details: ZnodeDescription | undefined;
}

export function Facts({ znode: { data, stat }, usage, details }: FactsProps) {
  const ttlMs = details?.ttlMs;
  const session = hex(stat.ephemeralOwner);
  return (
    <dl class="facts">
      <Fact name="Version">{stat.version}</Fact>
      <Fact name="Modified">
        <Moment atMs={stat.mtime} zxid={stat.mzxid} />
      </Fact>
      <Fact name="Created">
        <Moment atMs={stat.ctime} zxid={stat.czxid} />
      </Fact>
      <Fact name="Size">{data === null ? '0 B (null data)' : bytes(stat.dataLength)}</Fact>
      <Fact name="Children">{count(stat.numChildren)}</Fact>
      {stat.ephemeralOwner !== 0n && (
        <Fact name="Ephemeral, of session">
          {mayInCluster('observe') ? <a href={linkTo('sessions', `/${session}`)}>{session}</a> : session}
        </Fact>
      )}
      {details?.container && <Fact name="Mode">Container</Fact>}
      {ttlMs !== undefined && <Fact name="TTL">{ttlMs < 1_000 ? `${ttlMs} ms` : duration(ttlMs)}</Fact>}
      {usage && <Usage name="Znode quota" usage={usage} measure="count" show={count} />}
      {usage && <Usage name="Data quota" usage={usage} measure="bytes" show={bytes} />}
    </dl>
  );
}
