/** The URL at which `npm run lab` serves the page that animates a simulation of the core. */
export const LAB_URL = 'http://127.0.0.1:7400/';

/**
 * The URL fragment that makes the lab show the simulation of the consensus core with this seed and
 * these flags of `vopr`.
 */
export function stormFragment(
  seed: number,
  { servers, bugs, members }: { readonly servers?: number; readonly bugs?: string; readonly members?: boolean },
): string {
  return [
    `#storm=${seed}`,
    servers === undefined ? '' : `&servers=${servers}`,
    members === undefined ? '' : `&members=${members ? 'on' : 'off'}`,
    bugs === undefined ? '' : `&bugs=${bugs}`,
  ].join('');
}
