/** For zkl's own packages. Any release may change these exports. */
export {
  ARGUMENT_REFUSED,
  blockFault,
  bytesFault,
  chainOfBlocksFault,
  checkedChunks,
  copyChunkArray,
  copyStoredBlock,
  integerFault,
  PAYLOAD_BYTES_MAX,
  truncationFault,
  writeFault,
  zxidFault,
} from './node/log-store-checks.ts';
export { observePrefix } from './node/snapshot/snapshot-prefix.ts';
