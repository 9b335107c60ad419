import { unreadInput } from '../base/unread-input.js';

/**
 * Says so if standard input has data that the command ignores. Call it only after the command has
 * read its files: any of them may be standard input, of which the check can take a byte.
 */
export function noteUnreadInput(): void {
  const words = [...process.argv, process.env['ZKL_CONFIG'] ?? ''];
  if (unreadInput(words) === 'data') console.error('zkl-server: standard input is not read by this command');
}
