/** The editor and the review are one script, so a draft can be reviewed without the server. */
export { DiffView, HexView, TextEditor } from './editor.tsx';
export { ReviewDialog } from './review-dialog.tsx';
