import { assignVirtualAddresses } from "@ringwall/routes/virtual-addresses";
import { eventually } from "@ringwall/testkit";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { awaitConvergence } from "../../support/kernel/convergence.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SERVICE = "shop/database";
const HOSTS = ["db1", "db2", "web"];
const PORT = 8080;
const VIRTUAL = assignVirtualAddresses([SERVICE]).get(SERVICE) ?? { v4: "", v6: "" };
const FLOATING = "10.1.0.100";
const DOCKER = "172.17.0.1";
const SILENT_MS = 700;
const POLL = { timeout: 60_000, interval: 250 };

const DOCUMENTS = `kind: Ruleset
name: sql
scope: role=host
rules:
  - { peers: [{ workloads: "*" }], entries: [{ protocol: tcp, ports: [${PORT}] }] }
---
kind: Inventory
name: all
selector: role=host
mode: enforced
`;

/** Returns the commands that create a bridge with one container's port. */
const containerBridge = (name: string, address: string) =>
  `ip link add ${name} up type bridge; ip address add ${address}/16 dev ${name}
  ip link add v-${name} up master ${name} type veth peer name c-${name}; ip link set c-${name} up`;

/** Moves db2's addresses to a bridge over its uplink, as on a hypervisor. */
const UPLINK_BRIDGE = `ip link add br0 up type bridge mcast_snooping 0; ip link set eth0 master br0
  ip address flush dev eth0
  ip address add 10.1.0.2/16 dev br0; ip address add fd00:1::2/64 dev br0 nodad
  ip route replace default dev br0`;

kernelSuite("routes and floating addresses during a quarantine, with real packets", () => {
  let lab: Lab;
  let plane: ControlPlane;
  let db1: Host;
  let db2: Host;
  let web: Host;
  const quarantined = new Set<string>();

  const ringwall = (line: string) => plane.must(line.split(" "));

  /** Makes 30 calls to each address, and returns who answered them or how they failed. */
  async function call(...addresses: readonly string[]): Promise<string[]> {
    const attempts = addresses.flatMap((address) =>
      Array.from({ length: 30 }, () => ({ protocol: "tcp" as const, address, port: PORT })),
    );
    const results = await web.peer.tryAll(attempts, SILENT_MS);
    return [...new Set(results.map(({ outcome, name }) => name || outcome))].sort();
  }

  /** Waits for convergence. Then only calls that time out are repeated, and any other answer fails. */
  async function expectAnswers(addresses: readonly string[], expected: string[]): Promise<void> {
    await awaitConvergence(plane, HOSTS);
    const isFinal = (found: readonly string[]) =>
      found.some((each) => each !== "silent" && !expected.includes(each)) ||
      found.join() === expected.join();
    const found = await eventually("the answers", () => call(...addresses), isFinal, POLL.timeout);
    expect(found).toEqual(expected);
  }

  const listing = () => expect.poll(() => ringwall("quarantine --list"), POLL);

  async function quarantine(name: string): Promise<string> {
    quarantined.add(name);
    return await ringwall(`quarantine ${name} --wait=60`);
  }

  async function release(name: string): Promise<void> {
    await ringwall(`quarantine ${name} --release --wait=60`);
    quarantined.delete(name);
  }

  /** Quarantines db1, and moves its floating address to db2. */
  async function failOver(): Promise<void> {
    await quarantine("db1");
    await db1.sh(`ip address del ${FLOATING}/32 dev eth0`);
    await db2.sh(`ip address add ${FLOATING}/32 dev br0`);
    await web.sh("ip neighbour flush all");
    await listing().toContain(`for db2\n  to free it: ringwall quarantine db1 --free ${FLOATING}`);
    await awaitConvergence(plane, HOSTS);
  }

  async function floatingHolders(): Promise<string[]> {
    const { workloads } = JSON.parse(await ringwall("get workloads --json"));
    return workloads.flatMap(({ id, addresses }: { id: string; addresses: string[] }) =>
      addresses.includes(FLOATING) ? [id] : [],
    );
  }

  beforeAll(async () => {
    lab = await Lab.start({ ports: [{ protocol: "tcp", port: PORT }], documents: DOCUMENTS });
    plane = lab.plane;
    const add = async (name: string, args: readonly string[], script: string) => {
      const host = await lab.addHost(name, { labels: "role=host" });
      await host.sh(`${containerBridge("docker0", DOCKER)}\n${script}`);
      host.startAgent({ args });
      return host;
    };
    const serves = ["--services", SERVICE];
    db1 = await add("db1", serves, `ip address add ${FLOATING}/32 dev eth0`);
    db2 = await add("db2", serves, `${UPLINK_BRIDGE}\n${containerBridge("vms", "10.88.0.1")}`);
    web = await add("web", ["--outbounds", SERVICE], "");
    await lab.synced();
  }, 240_000);

  // Each case starts without a quarantine, and with the floating address on db1.
  afterEach(async () => {
    for (const machine of [db1, db2]) await machine.sh(`ip address flush to ${FLOATING}/32`);
    await db1.sh(`ip address add ${FLOATING}/32 dev eth0`);
    await web.sh("ip neighbour flush all");
    for (const name of quarantined) await release(name);
    await expect.poll(floatingHolders, POLL).toEqual(["db1"]);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("uses an uplink bridge's address as an endpoint, but no container bridge's", async () => {
    const route = () => expect.poll(() => ringwall(`explain route web ${SERVICE}`), POLL);
    await route().toContain("db2 10.88.0.1");
    await expectAnswers([VIRTUAL.v4], ["db1", "db2"]);
  });

  it("sends every call to the other endpoint, and spares the address of docker0", async () => {
    const output = await quarantine("db1");
    expect(output).toMatch(
      /container bridges \(1\):\n +172\.17\.0\.1\n[\s\S]*quarantined 1 workload/,
    );
    await expectAnswers([VIRTUAL.v4, VIRTUAL.v6], ["db2"]);
    const { evaluationOrder } = JSON.parse(await ringwall("get policy web --json"));
    expect(evaluationOrder.outbound[0].peers).toEqual([
      "10.1.0.1/32",
      `${FLOATING}/32`,
      "fd00:1::1/128",
    ]);
  });

  it("keeps a floating address denied on the standby, and out of routes", async () => {
    await failOver();
    expect(await call(FLOATING)).not.toContain("db2");
    await expectAnswers([VIRTUAL.v4], ["db2"]);
    const { excluded } = JSON.parse(await ringwall(`explain route web ${SERVICE} --json`));
    expect(excluded).toContainEqual({
      workload: "db2",
      address: FLOATING,
      reason: "address-quarantined",
    });
  });

  it("frees that address alone, also through a repeated quarantine", async () => {
    await failOver();
    await ringwall(`quarantine db1 --free ${FLOATING} --wait=60`);
    expect(await ringwall("quarantine db1")).toContain("nothing changed");
    await expectAnswers([FLOATING], ["db2"]);
    expect(await call(db1.address(4), db1.address(6))).not.toContain("db1");
  });

  it("denies a freed address for as long as the quarantined host reports it again", async () => {
    await failOver();
    await ringwall(`quarantine db1 --free ${FLOATING} --wait=60`);
    await db1.sh(`ip address add ${FLOATING}/32 dev lo`);
    await listing().toContain("it stays denied while db1 reports it");
    await awaitConvergence(plane, HOSTS);
    expect(await call(FLOATING)).not.toContain("db2");
    await db1.sh(`ip address del ${FLOATING}/32 dev lo`);
    await web.sh("ip neighbour flush all");
    await listing().not.toContain("it stays denied while db1 reports it");
    await expectAnswers([FLOATING], ["db2"]);
  });

  it("refuses calls once every endpoint is quarantined, until one is released", async () => {
    await quarantine("db1");
    expect(await quarantine("db2")).toContain(`no other endpoint (1):\n    ${SERVICE}`);
    expect(await ringwall(`explain route web ${SERVICE}`)).toContain("has no endpoint");
    await expectAnswers([VIRTUAL.v4, VIRTUAL.v6], ["refused"]);
    await release("db1");
    await expectAnswers([VIRTUAL.v4, VIRTUAL.v6], ["db1"]);
  });
});
