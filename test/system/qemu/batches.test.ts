/** Sends the agent's netlink requests on the kernel of each Debian release. */
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BATCH_CASES } from "../../support/kernel/batch-cases.ts";
import { bundleProgram, DEBIAN_KERNELS, VirtualMachine } from "./machine/virtual-machine.ts";

describe.each(DEBIAN_KERNELS)("netlink batches on Linux %s", (version, release) => {
  let vm: VirtualMachine;

  beforeAll(async () => {
    const payload = await mkdtemp(join(tmpdir(), "ringwall-payload-"));
    await bundleProgram(
      join(import.meta.dirname, "cases/batches-main.ts"),
      join(payload, "main.mjs"),
    );
    vm = await VirtualMachine.boot(release, payload);
    expect(await vm.sh("uname -r | cut -d. -f1,2")).toBe(`${version}\n`);
  });

  afterAll(() => vm?.[Symbol.asyncDispose]());

  it.each(Object.keys(BATCH_CASES))("%s", async (title) => {
    await expect(vm.sh(`node /payload/main.mjs "${title}"`)).resolves.toBe("");
  });
});
