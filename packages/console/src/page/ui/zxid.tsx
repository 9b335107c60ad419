import { epochClass, epochOf, hex, zxidText } from '../format.ts';

/** A zxid as `epoch:counter`, in the color of its epoch. */
export const Zxid = ({ of }: { readonly of: bigint }) => (
  <span class={`zxid ${epochClass(epochOf(of))}`} title={hex(of)}>
    {zxidText(of)}
  </span>
);
