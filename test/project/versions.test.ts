import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { SERVICE_VERSION } from "@ringwall/bus";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { NATS_SERVER_VERSION } from "../../packages/base/installation/src/tools/nats-server.mjs";
import { outdatedFiles, VERSION } from "../../scripts/versions.ts";
import { readPage } from "../support/docs/pages.ts";
import { ROOT } from "../support/plane/paths.ts";

describe("versions", () => {
  it("every copy is current (run `npm run generate versions`)", () => {
    expect([...outdatedFiles().keys()]).toEqual([]);
  });

  it("the CLI, the services and the chart report Ringwall's version", () => {
    const args = ["packages/operator/cli/src/main.ts", "--version"];
    const printed = execFileSync(process.execPath, args, { cwd: ROOT, encoding: "utf8" });
    expect(printed).toContain(`ringwall ${VERSION} `);
    expect(SERVICE_VERSION).toBe(VERSION);
    const chart = parse(readPage("deploy/helm/ringwall/Chart.yaml"));
    expect(chart).toMatchObject({ version: VERSION, appVersion: VERSION });
  });

  it.each([
    ["nats", NATS_SERVER_VERSION],
    ["ringwall", VERSION],
  ])("all deployments use the image %s:%s", (name, version) => {
    const tag = new RegExp(`(?<=image: "?${name}:)[^"\\s]+`, "g");
    const files = globSync("deploy/**/*.{yaml,yml}", { cwd: ROOT });
    const tags = files.flatMap((file) => readPage(file).match(tag) ?? []);
    expect(new Set(tags)).toEqual(new Set([version]));
    const { images } = parse(readPage("deploy/kubernetes/kustomization.yaml"));
    expect(images).toContainEqual({ name, newName: name, newTag: version });
  });
});
