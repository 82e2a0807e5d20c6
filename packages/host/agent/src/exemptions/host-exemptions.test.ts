import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { BOOT_FILE, type CompileOptions, compileNftables } from "@ringwall/host-table";
import { parseAlwaysAccept, trafficOf } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { EnforcementMode, WorkloadPolicySchema } from "@ringwall/wire";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { HostExemptions, type HostExemptionsOptions } from "./host-exemptions.ts";

/** Without `ssh`, which would depend on this machine's sshd. */
const PORTS = "tcp/22,tcp/2379-2380,udp/500";

let stateDir: string;

beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), "ringwall-exemptions-"));
});

afterEach(() => rmSync(stateDir, { recursive: true }));

async function start(options: Partial<HostExemptionsOptions> = {}) {
  const lists = { alwaysAccept: "", alwaysSend: "", fallbackPorts: PORTS, resolvers: [] };
  const log = () => undefined;
  return (await HostExemptions.load({ ...lists, stateDir, isInPod: false, log, ...options })).facts;
}

function writeBootScript(options: CompileOptions, mode = EnforcementMode.ENFORCED): void {
  const policy = canonical(create(WorkloadPolicySchema, { version: 1n, mode }));
  writeFileSync(join(stateDir, BOOT_FILE), compileNftables(policy, options));
}

it.each([
  ["", ""],
  ["tcp/22", "tcp/22"],
  ["tcp/2000-2379,udp/22,vrrp,icmp", "tcp/2379"],
  ["udp", "udp/500"],
  ["any", PORTS],
])("after an upgrade from always-accept %j, the fallback is %j", async (before, fallback) => {
  writeBootScript({ alwaysAccept: parseAlwaysAccept(before) });
  expect(await start()).toMatchObject({ fallback });
  writeBootScript({ fallback: parseAlwaysAccept(fallback).map(trafficOf) });
  expect(await start()).toMatchObject({ fallback });
  writeFileSync(join(stateDir, "exemptions.json"), "{");
  expect(await start()).toMatchObject({ fallback });
});

it("a changed list lifts the limit of an upgrade for good", async () => {
  writeBootScript({});
  await start();
  expect(await start({ fallbackPorts: "tcp/2222" })).toMatchObject({ fallback: "tcp/2222" });
  expect(await start()).toMatchObject({ fallback: PORTS });
});

it("an upgrade does not limit a host that closed nothing", async () => {
  writeBootScript({}, EnforcementMode.SIMULATION);
  expect(await start()).toMatchObject({ fallback: PORTS });
  writeBootScript({});
  expect(await start()).toMatchObject({ fallback: PORTS });
});

it("in a pod, DNS to any address is a fallback, unless no-dns removes all DNS", async () => {
  const pod = { isInPod: true, resolvers: ["192.0.2.53"] };
  expect(await start(pod)).toMatchObject({
    always_send: expect.stringContaining("udp/53@192.0.2.53/32,tcp/53@192.0.2.53/32"),
    fallback_send: "udp/53,tcp/53",
  });
  expect(await start({ ...pod, alwaysSend: "no-dns,udp/123@10.0.0.1" })).toMatchObject({
    always_send: "udp/123@10.0.0.1/32",
    fallback_send: "",
  });
});

it.each([
  [{ fallbackPorts: "tcp/22@10.0.0.0/8" }, "only --always-accept takes a prefix"],
  [{ fallbackPorts: "tcp" }, "write ssh, or a port"],
  [{ fallbackPorts: "22" }, "write a port as tcp/22"],
  [{ alwaysAccept: "22@10.0.0.1" }, "write a port as tcp/22"],
  [{ alwaysAccept: "tcp/22@bastion" }, "one address or prefix"],
])("refuses %j", async (options, message) => {
  await expect(start(options)).rejects.toThrow(message);
});

it("has a problem until a change is applied", async () => {
  const lists = { alwaysAccept: "", alwaysSend: "", fallbackPorts: PORTS, resolvers: [] };
  const exemptions = await HostExemptions.load({ ...lists, stateDir, log: () => undefined });
  const apply = vi.fn().mockRejectedValueOnce(new Error("no memory"));
  const seen = [];
  exemptions.watchProblem(() => seen.push(exemptions.problem));
  exemptions.follow(apply);
  lists.resolvers.push("10.255.0.53");
  await vi.waitUntil(() => seen.length > 0, 30_000);
  exemptions.refresh();
  await vi.waitUntil(() => seen.length > 1, 30_000);
  await exemptions.stop();
  expect(seen).toEqual(["cannot update the exemptions for DNS and SSH: no memory", undefined]);
});
