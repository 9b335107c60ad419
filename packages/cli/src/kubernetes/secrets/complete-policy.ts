import type { z } from 'zod';
import { CommandError } from '../../output/explain-error.ts';
import { hashToken } from '../../secrets/new-token.ts';
import type * as Schemas from './api-response-schemas.ts';
import { fromBase64, type SecretData } from './secrets-api.ts';

/**
 * Adds the callers ops and backup to a user's policy, and validates the result as a server would.
 *
 * @throws CommandError
 */
export async function completePolicy(
  json: string,
  credentials: SecretData,
): Promise<{ text: string; warnings: string[] }> {
  // Every command loads this file, and the parser takes long to load.
  const { parsePolicy, policyWarnings } = await import('@zkl/server/internal/files');
  const rules = await readRules(json);
  const callers = { ...rules.callers };
  for (const name of ['ops', 'backup']) {
    if (name in callers) throw invalid(`the caller name ${name} is reserved`);
    callers[name] = { token: hashToken(fromBase64(credentials[`${name}.token`]).trim()) };
  }
  const grants = [
    ...(rules.grants ?? []),
    { to: 'ops', path: '/', allow: ['admin'] },
    { to: 'backup', path: '/', allow: ['read'] },
  ];
  const cluster = [...(rules.cluster ?? []), { to: ['ops', 'backup'], allow: ['operate'] }];
  const text = `${JSON.stringify({ ...rules, callers, grants, cluster }, undefined, 2)}\n`;
  try {
    return { text, warnings: policyWarnings(parsePolicy(text, 'policy')).map((warning) => `policy.yaml: ${warning}`) };
  } catch (error) {
    // The line numbers refer to a text that the user never sees.
    throw invalid((error as Error).message.replaceAll(/^policy:(?:\d+:)? /gm, ''));
  }
}

async function readRules(json: string): Promise<z.infer<typeof Schemas.rulesSchema>> {
  const { rulesSchema } = await import('./api-response-schemas.ts');
  try {
    return rulesSchema.parse(JSON.parse(json));
  } catch {
    throw invalid('policy.json must be a JSON object, in which callers is a map, and grants and cluster are lists');
  }
}

function invalid(problem: string): CommandError {
  return new CommandError('INVALID_POLICY', problem, "Correct `policy` in the chart's values, and upgrade again.");
}
