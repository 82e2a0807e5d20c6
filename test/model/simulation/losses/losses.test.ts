import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { LOSSES, lossName } from "./losses.ts";

describe("a control plane that loses streams", () => {
  it("either continues or is held until a restore, as the loss table specifies", async () => {
    const script = fileURLToPath(new URL("main.ts", import.meta.url));
    const { stdout } = await promisify(execFile)(process.execPath, [script]);
    expect(stdout.trim().split("\n")).toEqual(
      LOSSES.map((loss) => `${lossName(loss)}: ${loss.outcome}`),
    );
  }, 600_000);
});
