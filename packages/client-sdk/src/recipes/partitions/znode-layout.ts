import { decodeText } from '../../engine/codec/znode-data.ts';
import { type Layout, NEVER, type ZnodeVersion } from '../internal/znode-layout.ts';
import { parseAssignment, WORKERS } from './znode-json-formats.ts';

/** Whether a znode is the container of the workers, with the value that the recipe gives it. */
export function holdsAssignment(path: string, { container, data = null }: ZnodeVersion): boolean {
  return container === true && path.endsWith(WORKERS) && parseAssignment(decodeText(data)) !== undefined;
}

/** An assignment names the workers that were running. */
export const partitionsLayout: Layout = (path, version, mark) => {
  if (holdsAssignment(path, version)) mark(path, NEVER);
};
