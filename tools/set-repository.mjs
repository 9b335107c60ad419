/**
 * Writes the repository's URL into every public package before publishing, because npm rejects a
 * provenance statement whose repository differs from the workflow's. Also makes the links in their
 * READMEs absolute, since relative links break on the registry's site. The URL is not committed, so
 * that a fork can publish under its own name.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';

const [url] = process.argv.slice(2);
if (!/^https:\/\/.*[^/]$/.test(url ?? '')) {
  throw new Error('usage: node tools/set-repository.mjs <https address of the repository>');
}

const workspaces = readdirSync('packages').map((name) => `packages/${name}`);
for (const folder of [...workspaces, 'tools/release/zkl-server', '.']) {
  const manifest = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
  // The root is published as `zkl`, without its `private` field.
  if (manifest.private && folder !== '.') continue;
  manifest.repository = { type: 'git', url: `git+${url}.git`, directory: folder === '.' ? undefined : folder };
  manifest.homepage = `${url}/tree/${posix.join(`v${manifest.version}`, folder)}#readme`;
  manifest.bugs = { url: `${url}/issues` };
  writeFileSync(`${folder}/package.json`, `${JSON.stringify(manifest, null, 2)}\n`);

  const page = readFileSync(`${folder}/README.md`, 'utf8');
  const links = /(?<=\]\()(?![a-z]+:|#)[^)\s]+(?=\))/g;
  /** @param {string} target */
  const whole = (target) =>
    `${url}/${target.endsWith('.png') ? 'raw' : 'blob'}/v${manifest.version}/${posix.join(folder, target)}`;
  writeFileSync(`${folder}/README.md`, page.replace(links, whole));
}
