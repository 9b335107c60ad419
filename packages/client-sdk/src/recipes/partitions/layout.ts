import { decodeText } from '../../engine/codec/data.js';
import { type Layout, NEVER } from '../internal/layout.js';
import { parseAssignment, WORKERS } from './records.js';

/** An assignment names the workers that were running. */
export const partitionsLayout: Layout = (path, { container, data = null }, mark) => {
  if (container === true && path.endsWith(WORKERS) && parseAssignment(decodeText(data))) mark(path, NEVER);
};
