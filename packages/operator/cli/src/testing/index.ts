export { idleProgram, parseCli } from "./parse-cli.ts";
export { type CliOptions, type CliResult, runCli } from "./run-cli.ts";
export { withoutWait } from "./without-wait.ts";
