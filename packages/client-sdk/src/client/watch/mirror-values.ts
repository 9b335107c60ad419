import type { Mirror, TypedMirrorNode } from '../../base/api/mirror.ts';
import type { ChangeEvent, SnapshotNode, WatchStep } from '../../base/api/watch.ts';
import type { ZklError } from '../../base/api/zkl-error.ts';
import type { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { invalidValue, type Codec } from '../typed-znode/codec.ts';

const BATCH_ZNODES = 100;
/** After decoding for this long, a mirror lets the event loop send the session's heartbeats. */
const SLICE_MS = 10;
/** Browsers have none, and a timer in its place could take a minute in a hidden tab. */
const runtime = globalThis as { readonly setImmediate?: (callback: () => void) => unknown };

/** The fields that a schema adds to a znode of a mirror. */
export type Decoded = Pick<TypedMirrorNode<unknown>, 'value' | 'error'>;

/** Decodes the znodes that a step will write to `mirror`, and reports the invalid ones together. */
export async function decodeStep(
  step: WatchStep,
  mirror: Mirror,
  codec: Codec<unknown>,
  diagnostics: Diagnostics,
): Promise<ReadonlyMap<ChangeEvent | SnapshotNode, Decoded>> {
  if (step.kind === 'progress') return new Map();
  const written = step.kind === 'reset' ? step.reset.nodes : step.events.filter(({ type }) => type !== 'deleted');
  const isOfOther = step.kind === 'reset' && step.reset.reason === 'otherHistory';
  const errors: ZklError[] = [];
  async function decode({ path, data = null, stat }: ChangeEvent | SnapshotNode): Promise<Decoded> {
    const known = isOfOther ? undefined : (mirror.get(path) as TypedMirrorNode<unknown> | undefined);
    if (known?.stat.mzxid === stat!.mzxid) return { value: known.value, error: known.error };
    try {
      return { value: await codec.decode(data), error: undefined };
    } catch (cause) {
      // A znode that has never had data is usually a parent.
      if (stat!.version === 0 && !data?.length) return { value: undefined, error: undefined };
      const error = invalidValue(path, 'The data cannot be decoded', cause) as ZklError;
      errors.push(error);
      return { value: known?.stat.czxid === stat!.czxid ? known.value : undefined, error };
    }
  }
  const decoded = new Map<ChangeEvent | SnapshotNode, Decoded>();
  let sliceEndMs = performance.now() + SLICE_MS;
  for (let at = 0; at < written.length; at += BATCH_ZNODES) {
    if (runtime.setImmediate !== undefined && performance.now() > sliceEndMs) {
      await new Promise<void>((resolve) => runtime.setImmediate!(resolve));
      sliceEndMs = performance.now() + SLICE_MS;
    }
    await Promise.all(written.slice(at, at + BATCH_ZNODES).map(async (node) => decoded.set(node, await decode(node))));
  }
  const [err] = errors;
  if (err !== undefined) {
    const which = errors.length > 1 ? `${err.path} and ${errors.length - 1} more` : err.path;
    const what = `The mirror of ${mirror.path} ignores the invalid value of ${which}`;
    diagnostics.report({ event: 'invalid_data', path: err.path!, err }, what);
  }
  return decoded;
}
