export { EXIT_CODES } from "./errors.ts";
export { filesOfRepo } from "./input/find-files.ts";
export { run } from "./run.ts";
export type { CommandContext } from "./session.ts";
