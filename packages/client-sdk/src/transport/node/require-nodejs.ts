/**
 * Refuses an old Node.js, on which the client could fail in the middle of a call. Bun, Deno and
 * Cloudflare Workers report a version that they imitate, but have their own user agent.
 */
export function requireNode(): void {
  // Node.js 20 has no `navigator`.
  const userAgent = (globalThis as { navigator?: { userAgent?: string } }).navigator?.userAgent ?? 'Node.js';
  const { node } = process.versions;
  if (userAgent.startsWith('Node.js') && Number.parseInt(node, 10) < 26)
    throw new Error(`Node.js ${node} is too old for the zkl client: install Node.js 26 or later`);
}
