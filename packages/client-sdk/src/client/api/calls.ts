import type { Codec, StandardSchema } from '../typed-znode/codec.ts';
import type { TypedNode } from '../typed-znode/typed-node.ts';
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
}
