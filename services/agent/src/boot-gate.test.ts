import { MemoryGuestBackend, TableEnforcer } from "@ringwall/agent";
import { serviceOptions } from "@ringwall/bus";
import { expect, it } from "vitest";
import { areRulesLoaded, readBootGateSettings } from "./boot-gate.ts";
import { AGENT_OPTIONS } from "./options.ts";

const INSTALLED = { installed: true, version: 7n };
const NO_GUESTS = { guests: new Map(), networks: ["10.244.1.0/24"] };

function read(...args: string[]) {
  const { own } = serviceOptions(["--backend", "nftables", ...args], {}, AGENT_OPTIONS);
  return readBootGateSettings(own, { RINGWALL_POD_NAMESPACE: "security" });
}

it("the boot gate is off by default, and always exempts the agent's namespace", () => {
  expect(read("--pods", "nri").role).toBe("no");
  const settings = read("--pods", "nri", "--boot-gate", "yes", "--exempt-namespaces", "dns");
  expect(settings.exemptNamespaces).toEqual(["dns", "security"]);
});

it("the boot gate's installer needs no NRI socket", () => {
  const settings = read("--boot-gate", "install", "--pods", "auto", "--nri-socket", "/nonexistent");
  expect(settings.exemptNamespaces).toEqual(["ringwall", "kube-system", "security"]);
});

it("the boot gate needs pods and absolute paths", () => {
  expect(() => read("--boot-gate", "yes")).toThrow("needs --pods");
  expect(() => read("--boot-gate", "yes", "--pods", "nri", "--cni-bin-dir", "bin")).toThrow(
    '--cni-bin-dir is "bin"',
  );
});

it("the rules are loaded only with the node's policy, the runtime's pods and a table", async () => {
  const backend = new MemoryGuestBackend();
  const enforcer = new TableEnforcer({ backend, source: "local" });
  expect(await areRulesLoaded({ enforcer }, INSTALLED)).toBe(false);
  await enforcer.apply(NO_GUESTS);
  expect(await areRulesLoaded({ enforcer }, INSTALLED)).toBe(false);
  enforcer.replace([]);
  expect(await areRulesLoaded({ enforcer }, INSTALLED)).toBe(true);
  for (const status of [
    undefined,
    { installed: false, version: 7n },
    { installed: true, version: 0n },
  ]) {
    expect(await areRulesLoaded({ enforcer }, status)).toBe(false);
  }
  backend.install = () => Promise.reject(new Error("nft failed"));
  enforcer.replace([]);
  expect(await areRulesLoaded({ enforcer }, INSTALLED)).toBe(false);
  await enforcer.stop();
});
