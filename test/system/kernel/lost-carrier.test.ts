import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { expect, it } from "vitest";
import { kernelSuite } from "./kernel-suite.ts";

const MODULE = new URL("../../../packages/host/host-network/src/index.ts", import.meta.url).href;
/** Prints the host's addresses for each line of input. */
const READER = `
  import { createInterface } from "node:readline";
  import { createAddressReader } from "${MODULE}";
  const read = createAddressReader();
  const lines = createInterface({ input: process.stdin });
  lines.on("line", () => console.log(read().filter((each) => !each.startsWith("fe80")).join(" ")));
`;

kernelSuite("an interface that has lost its carrier", () => {
  it("keeps its addresses in the report, so that peers do not block its host", async () => {
    await using lab = await Netlab.open("l");
    const host = await lab.addHost("server", ["10.1.0.1/16", "fd00:1::1/64"]);
    const link = (netns: string, ...args: readonly string[]) =>
      runTool("ip", ["-n", netns, ...args]);
    const [ip = "ip", ...args] = inNetns(host.netns, [process.execPath, "-e", READER]);
    const reader = spawn(ip, args, { stdio: ["pipe", "pipe", "inherit"] });
    const answers = createInterface({ input: reader.stdout });
    const read = async () => {
      reader.stdin.write("\n");
      const [line] = await once(answers, "line");
      return line;
    };
    expect(await read()).toBe("10.1.0.1/16 fd00:1::1/64");
    await link(lab.switchNetns, "link", "set", "p0", "down");
    expect(await link(host.netns, "link", "show", "eth0")).toContain("NO-CARRIER");
    expect(await read()).toBe("10.1.0.1/16 fd00:1::1/64");
    await link(host.netns, "addr", "del", "10.1.0.1/16", "dev", "eth0");
    expect(await read()).toBe("fd00:1::1/64");
    await link(host.netns, "link", "del", "eth0");
    expect(await read()).toBe("");
    reader.stdin.end();
  });
});
