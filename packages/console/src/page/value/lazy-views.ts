/** The components that need CodeMirror, which is not part of the first view. */
import { lazy } from '../ui/lazy.tsx';

const load = () => import('./editor-chunk.ts');

export const TextEditor = lazy(async () => (await load()).TextEditor);
export const HexView = lazy(async () => (await load()).HexView);
export const DiffView = lazy(async () => (await load()).DiffView);
export const ReviewDialog = lazy(async () => (await load()).ReviewDialog);
