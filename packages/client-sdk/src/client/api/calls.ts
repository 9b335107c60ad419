import type { Codec, StandardSchema } from '../typed-znode/codec.ts';
import type { TypedNode } from '../typed-znode/typed-node.ts';
import type { Mirror, MirrorOptions, TypedMirrorNode } from '../../base/api/mirror.ts';
import type { ZnodeCalls } from '../../base/api/znode-calls.ts';

/** The calls that clients and sessions have in common. */
export interface Calls extends ZnodeCalls {
  /**
   * Returns a typed handle for a znode, which encodes and decodes its data: see {@link TypedNode}.
   *
   * @param codec - `textCodec`, `bytesCodec`, `jsonCodec()` or a custom codec. A Standard Schema
   *   validator is accepted too: the data is then JSON that the validator checks.
   */
  node<T>(path: string, codec: Codec<T> | StandardSchema<T>): TypedNode<T>;
  /**
   * Keeps a copy of a subtree whose znodes also have a typed `value`. `schema` is what {@link node}
   * takes, and runs once for each change. Invalid data go to the client's `logger`, or a warning.
   */
  mirror<T>(
    path: string,
    options: MirrorOptions & { readonly schema: Codec<T> | StandardSchema<T> },
  ): Promise<Mirror<TypedMirrorNode<T>>>;
  /** {@inheritDoc ZnodeCalls.mirror} */
  mirror(path: string, options?: MirrorOptions): Promise<Mirror>;
}
