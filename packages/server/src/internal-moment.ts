/** The parser that `zkl` shares with a restore. Importing it does not load the server. */
export { clockProblem, parseZxidOrTime, readZxid, readZxidMoment } from './base/command-line/parse-zxid-or-time.js';
