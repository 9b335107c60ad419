// What `zkl undo`, `export` and `history` need. Any release may change these exports.
export { isDataDirectory, loadDataDirectory, replayDataDirectory } from './backup/restore/read-data-directory.js';
