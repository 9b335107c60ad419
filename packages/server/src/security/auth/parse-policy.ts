import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { noBreakSpaceHint } from '@zkl/console/internal';
import { yamlSteps } from '@zkl/console/syntax';
import { findPathProblem } from '@zkl/wire';
import { ServerError } from '../../base/errors/server-error.ts';
import { ANYONE, type Grant, type PathGrant } from './caller.ts';
import { CREDENTIAL_KINDS, Policy, type CredentialKind } from './policy.ts';
import { CLUSTER_RIGHT_NAMES, PATH_RIGHT_NAMES } from './rights.ts';
import { quoted, YamlReader, type YamlProblem, type YamlNode, type YamlScalar } from './yaml-reader.ts';

const NAME = /^[A-Za-z0-9][\w.-]{0,63}$/;
const TOKEN_HASH = /^sha256:[\da-f]{64}$/;
const PROBLEMS_SHOWN_MAX = 20;
/** Enough for 10,000 grants. The failsafe schema keeps all scalars as strings. */
const YAML_OPTIONS = { tokensMax: 300_000, documentsMax: 2, schema: 'failsafe', uniqueKeys: false } as const;

/**
 * Parses and validates the text of a policy file.
 *
 * @throws {@link ServerError} `CONFIGURATION`, with a line `file:line: problem` for each error.
 */
export function parsePolicy(text: string, file: string): Policy {
  for (const steps = policySteps(text, file); ;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Like `parsePolicy`, but yields to the event loop between steps, so that a running server keeps
 * sending heartbeats and serving requests.
 */
export async function parsePolicyAsync(text: string, file: string): Promise<Policy> {
  for (const steps = policySteps(text, file); ; await setImmediate()) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

function* policySteps(text: string, file: string): Generator<undefined, Policy> {
  const yaml = new YamlReader(yield* yamlSteps(text, YAML_OPTIONS));
  const policy = new PolicyParser(yaml).parse(createHash('sha256').update(text).digest('hex').slice(0, 8));
  if (yaml.problems.length > 0)
    throw new ServerError('CONFIGURATION', describe(yaml.problems, file, noBreakSpaceHint(text)));
  return policy;
}

/** @param hint - Follows the first problem, because the others may only be its consequences. */
function describe(problems: YamlProblem[], file: string, hint: string): string {
  const lines = problems
    .sort((a, b) => a.line - b.line)
    .slice(0, PROBLEMS_SHOWN_MAX)
    .map(({ line, problem }, index) => `${file}:${line}: ${problem}${index === 0 ? hint : ''}`);
  const rest = problems.length - lines.length;
  return [...lines, ...(rest > 0 ? [`${file}: and ${rest} more`] : [])].join('\n');
}

class PolicyParser {
  readonly #yaml: YamlReader;
  readonly #names = new Set([ANYONE]);
  readonly #owners: Record<CredentialKind, Map<string, string>> = {
    certificate: new Map(),
    token: new Map(),
    subject: new Map(),
  };

  constructor(yaml: YamlReader) {
    this.#yaml = yaml;
  }

  parse(digest: string): Policy {
    const yaml = this.#yaml;
    const top = yaml.map(yaml.root, 'the policy', ['enforce', 'callers', 'groups', 'grants', 'cluster']);
    // Reject an empty file: a file is briefly empty while it is rewritten, and loading it then
    // would lock out every client.
    if (top.size === 0 && yaml.problems.length === 0) {
      yaml.note(yaml.root, 'the policy is empty; to allow nothing, write "grants: []"');
    }
    const callers = yaml.map(top.get('callers'), 'callers');
    const groups = yaml.map(top.get('groups'), 'groups');
    for (const [text, { line }] of [...callers, ...groups]) this.#define({ text, line });
    for (const [name, part] of callers) this.#readCaller(name, part);
    return new Policy({
      digest,
      enforce: this.#readEnforce(top.get('enforce')),
      callers: new Set(callers.keys()),
      owners: this.#owners,
      groups: new Map([...groups].map(([name, part]) => [name, this.#readNames(part, `a member of ${quoted(name)}`)])),
      grants: yaml.list(top.get('grants'), 'grants').flatMap((part) => this.#readPathGrant(part)),
      cluster: yaml
        .list(top.get('cluster'), 'cluster')
        .flatMap((part) =>
          this.#readGrant(part, yaml.map(part, 'an entry of cluster', ['to', 'allow']), CLUSTER_RIGHT_NAMES),
        ),
    });
  }

  #readEnforce(part: YamlNode | undefined): boolean {
    const scalar = part && this.#yaml.scalar(part, 'the value of enforce');
    if (scalar !== undefined && !/^(?:true|false)$/i.test(scalar.text))
      this.#yaml.note(scalar, 'enforce must be true or false');
    return scalar?.text.toLowerCase() !== 'false';
  }

  #define(name: YamlScalar): void {
    const { text } = name;
    if (text === ANYONE) this.#yaml.note(name, '"anyone" means every caller: choose another name');
    else if (this.#names.has(text)) this.#yaml.note(name, `${quoted(text)} is both a caller and a group: rename one`);
    else if (!NAME.test(text)) {
      this.#yaml.note(
        name,
        `${quoted(text)} is not a valid name: use up to 64 of A-Z a-z 0-9 . _ -, starting with a letter or digit`,
      );
    }
    this.#names.add(text);
  }

  #readCaller(name: string, part: YamlNode): void {
    const yaml = this.#yaml;
    const what = `the caller ${quoted(name)}`;
    const before = yaml.problems.length;
    const fields = yaml.map(part, what, CREDENTIAL_KINDS);
    if (fields.size === 0 && yaml.problems.length === before) {
      yaml.note(part, `${what} needs a certificate, a token or a subject`);
    }
    for (const [kind, field] of fields) {
      for (const scalar of yaml.scalars(field, `the ${kind} of ${what}`))
        this.#own(name, kind as CredentialKind, scalar);
    }
  }

  /**
   * Assigns a credential to the caller `name`. Error messages never quote it, because the user may
   * have written a token instead of its hash.
   */
  #own(name: string, kind: CredentialKind, scalar: YamlScalar): void {
    const text = kind === 'token' ? scalar.text.toLowerCase() : scalar.text;
    const owner = this.#owners[kind].get(text) ?? name;
    if (kind === 'token' && !TOKEN_HASH.test(text)) {
      this.#yaml.note(
        scalar,
        'a token must be given as its hash, "sha256:" and 64 hex digits: "zkl auth token" prints it',
      );
    } else if (owner !== name) this.#yaml.note(scalar, `${quoted(name)} has the same ${kind} as ${quoted(owner)}`);
    this.#owners[kind].set(text, name);
  }

  #readNames(part: YamlNode, what: string): string[] {
    return this.#yaml.scalars(part, what).map((name) => {
      if (!this.#names.has(name.text))
        this.#yaml.note(name, `${quoted(name.text)} is not a caller, a group or "anyone"`);
      return name.text;
    });
  }

  #readPathGrant(part: YamlNode): PathGrant[] {
    const fields = this.#yaml.map(part, 'a grant', ['to', 'path', 'allow']);
    const grants = this.#readGrant(part, fields, PATH_RIGHT_NAMES);
    const path = this.#yaml.scalar(fieldOf(part, fields, 'path'), '"path"');
    if (path === undefined) return [];
    const problem = pathProblem(path.text);
    if (problem !== undefined) this.#yaml.note(path, `the path ${quoted(path.text)} ${problem}`);
    return grants.map((grant) => ({ ...grant, path: path.text }));
  }

  #readGrant<Right extends string>(
    part: YamlNode,
    fields: Map<string, YamlNode>,
    rights: readonly Right[],
  ): Grant<Right>[] {
    const yaml = this.#yaml;
    const before = yaml.problems.length;
    const allow = yaml.scalars(fieldOf(part, fields, 'allow'), '"allow"').flatMap((scalar) => {
      const found = rights.filter((right) => right === scalar.text);
      if (found.length === 0)
        yaml.note(scalar, `${quoted(scalar.text)} is not a valid right here; allowed: ${rights.join(', ')}`);
      return found;
    });
    if (allow.length === 0 && yaml.problems.length === before) {
      yaml.note(part, '"allow" is empty: a grant only adds rights, and cannot revoke those of another grant');
    }
    return this.#readNames(fieldOf(part, fields, 'to'), '"to"').map((to) => ({ to, allow, line: part.line }));
  }
}

function fieldOf({ line }: YamlNode, fields: Map<string, YamlNode>, key: string): YamlNode {
  return fields.get(key) ?? { node: undefined, line };
}

function pathProblem(path: string): string | undefined {
  if (path.includes('*')) return 'contains a wildcard: remove it, because a grant already covers the whole subtree';
  return findPathProblem(path);
}
