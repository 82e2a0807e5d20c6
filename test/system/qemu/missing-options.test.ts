/** The real agent on Debian's kernel without some of its modules, as on Docker Desktop and WSL2. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ADDRESSES, type Machines } from "../../support/kernel/guest-lab.ts";
import { packAgent, VirtualAgent } from "./machine/virtual-agent.ts";
import { openVirtualLab } from "./machine/virtual-lab.ts";
import { bundleProgram, VirtualMachine } from "./machine/virtual-machine.ts";

const MISSING = ["nft_fib_inet", "nft_hash", "nft_numgen", "nft_reject_inet"];
const NEW_ADDRESS = "10.1.0.77";

describe("Linux 6.1 without inet fib, hash, numgen and reject", () => {
  let vm: VirtualMachine;
  let lab: Machines;
  let agent: VirtualAgent;

  const until = (script) =>
    vm.sh(
      `for try in $(seq 600); do { ${script}; } 2>/dev/null && exit 0; sleep 0.5; done; exit 1`,
    );
  const onNode = (command) => `ip netns exec ${lab.netns("node")} ${command}`;
  const reachedFromFar = (address, port) =>
    agent.network.peer("far").call("reach", [address], port, 3000);

  beforeAll(async () => {
    const payload = await packAgent([]);
    await bundleProgram(
      new URL("cases/adapted-main.ts", import.meta.url).pathname,
      `${payload}/adapted.mjs`,
    );
    vm = await VirtualMachine.boot("bookworm", payload);
    await vm.sh(...MISSING.map((name) => `rm /lib/modules/*/kernel/net/netfilter/${name}.ko`));
    lab = await openVirtualLab(vm, "lacking");
    agent = new VirtualAgent(vm, lab, [
      "--dns-resolvers",
      ADDRESSES.far.join(),
      "--http-port",
      "8080",
    ]);
    await agent.network.build();
    await agent.network.peer("node").call("serveEcho", ADDRESSES.node, 7);
  });

  afterAll(() => vm?.[Symbol.asyncDispose]());

  it("refuses fib, and has an open port before the agent starts", async () => {
    await expect(
      lab.nft("node", "table inet t { chain c { fib daddr type local; }; }"),
    ).rejects.toThrow("No such file");
    for (const address of ADDRESSES.node)
      expect(await reachedFromFar(address, 7)).toEqual([address]);
  });

  it("loads every layout, finds no drift in it, and names what is lost", async () => {
    const results = JSON.parse(
      await vm.sh("unshare -n sh -c 'ip link set lo up; node /payload/adapted.mjs'"),
    );
    for (const [name, { errorText, differences }] of Object.entries(results))
      expect([name, errorText, differences]).toEqual([name, "", []]);
    expect(results["a host"].lost).toEqual({});
    expect(results["a host with routes"].lost).toEqual({
      routes: "the kernel lacks CONFIG_NFT_NUMGEN",
    });
    expect(results.guests.lost).toEqual({
      "source checks": "the kernel lacks CONFIG_NFT_FIB_INET",
    });
  });

  it("enforces the rules of the host and its guests", async () => {
    await agent.start();
    for (const address of ADDRESSES.node) expect(await reachedFromFar(address, 7)).toEqual([]);
    await agent.network.expectClosed(["198.18.200.1", "2001:db8::ffff:1"]);
    await until(
      `${onNode("wget -qO- http://127.0.0.1:8080/status")} | grep -q CONFIG_NFT_FIB_INET`,
    );
  });

  it("follows a new address in its table and in the boot script", async () => {
    await lab.sh("node", `ip addr add ${NEW_ADDRESS}/24 dev eth0`);
    await until(`${onNode("nft list chain inet ringwall addressed")} | grep -qF ${NEW_ADDRESS}`);
    await until(`grep -qF ${NEW_ADDRESS} /payload/state/boot.nft`);
    await vm.sh("for file in /payload/state/boot*.nft; do unshare -n nft -f $file; done");
  });

  it("doctor names each option", async () => {
    const output = await vm.sh("node /payload/programs/ringwall.mjs doctor --host || true");
    for (const name of MISSING) expect(output).toContain(`CONFIG_${name.toUpperCase()} is missing`);
    expect(output).toContain(", 0 failed");
  });
});
