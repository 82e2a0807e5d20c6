import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { serviceOptions } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { OWN_OPTIONS } from "../options.ts";
import { registrarEnv } from "./registrar-env.ts";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "registrar-options-"));
});
afterAll(() => rmSync(directory, { recursive: true }));

function read(...argv: string[]) {
  const { own, instance, environment } = serviceOptions(argv, {}, OWN_OPTIONS);
  return registrarEnv({ names: names(), instance, environment, options: own }).options;
}

function file(text: string): string {
  const path = join(directory, "scopes.json");
  writeFileSync(path, text);
  return path;
}

describe("the registrar's options", () => {
  it("are parsed from command-line strings", () => {
    const scopes = file('{"shop": {"services": ["shop/*"], "subnets": ["10.0.0.0/8"]}, "a": {}}');
    expect(read("--scopes", scopes, "--stale-after-ms", "2000")).toMatchObject({
      kubernetes: "off",
      staleAfterMs: 2_000,
      expireAfterMs: 600_000,
      scopes: { shop: { services: ["shop/*"], subnets: ["10.0.0.0/8"] }, a: {} },
    });
  });

  it.each([
    ["--stale-after-ms", "soon", "--stale-after-ms"],
    ["--node-budget-mib", "512Mi", "--node-budget-mib"],
    ["--stale-after-ms", "999", "--stale-after-ms"],
    ["--expire-after-ms", "45000", "--expire-after-ms is 45000"],
    ["--scopes", "/nowhere.json", "can't be read"],
    ["--kubernetes", "yes", "must be on or off"],
    ["--startup-taint", "new:NoSchedule", "only the taint's key"],
    ["--startup-taint", "example.com/new", "needs --kubernetes on"],
    ["--gateway-routes", "on", "needs --kubernetes on"],
  ])("%s %s is refused", (flag, value, words) => {
    expect(() => read(flag, value)).toThrow(words);
  });

  it.each([
    ["[]", "an object by namespace"],
    ["{", "can't be read"],
    ['{"shop": 1}', "scope shop must be an object"],
    ['{"shop": {"service": []}}', '"service" is unknown'],
    ['{"shop": {"services": [1]}}', "services must be a list of strings"],
    ['{"shop": {"services": ["*/x"]}}', '"*/x" is not allowed'],
    ['{"shop": {"subnets": ["10.0.0.0/99"]}}', "10.0.0.0/99"],
  ])("scopes %s are refused", (text, words) => {
    expect(() => read("--scopes", file(text))).toThrow(words);
  });
});
