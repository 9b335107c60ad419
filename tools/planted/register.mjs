/**
 * Registers the hook that injects planted bugs. Pass this file to `node --import`, before `tsx`.
 */
import { register } from 'node:module';

register('./node-hook.mjs', import.meta.url);
