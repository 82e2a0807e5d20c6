/**
 * Crash-test helper: `write-and-die.ts repo|data FOLDER TEXT STEP` starts a write and kills itself
 * at step number STEP. Exits with code 0 if the write has fewer steps.
 */
import { writeState } from "./write-state.ts";

const [kind = "", folder = "", text = "", step = ""] = process.argv.slice(2);
let steps = 0;
await writeState(kind, folder, text, () => {
  steps += 1;
  if (steps === Number(step)) process.kill(process.pid, "SIGKILL");
});
