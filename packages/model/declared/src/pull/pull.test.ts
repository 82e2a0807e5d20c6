import { describe, expect, it } from "vitest";
import { readManifest } from "../manifest/manifest.ts";
import { IGNITION, RINGWALL } from "../profile/profiles.ts";
import { Content } from "../tree/content.ts";
import { type Tree, treeOf } from "../tree/tree.ts";
import { pull } from "./pull.ts";

type Files = Readonly<Record<string, string>>;

function tree(files: Files): Tree {
  return treeOf(Object.entries(files).map(([path, text]) => [path, Content.ofText(text)]));
}

function pullFrom(core: Files, environment: Files, profile = IGNITION, manifest?: string) {
  return pull({
    profile,
    gateway: "gw1",
    environment: "prod",
    os: "linux",
    live: { core: tree(core), environment: tree(environment) },
    ...(manifest === undefined ? {} : { manifest: readManifest(manifest) }),
  });
}

const MES = "ignition/database-connection/MES";
const resource = (uuid: string) => `{"attributes":{"uuid":"${uuid}"}}`;

describe("pull", () => {
  it("explains why a unit would not round-trip and suggests a fix", () => {
    const without = { [`${MES}/resource.json`]: "{}", [`${MES}/config.json`]: "{}" };
    expect(pullFrom(without, {}).skipped).toMatchObject([
      {
        detail: expect.stringContaining("no uuid"),
        fix: expect.stringContaining("attributes.uuid"),
      },
    ]);
    const kept = { [`${MES}/resource.json`]: resource("u"), [`${MES}/.gitkeep`]: "" };
    expect(pullFrom(kept, {}).skipped).toMatchObject([
      { detail: expect.stringContaining(".gitkeep"), fix: expect.stringContaining("delete") },
    ]);
    const more = { [`${MES}/resource.json`]: resource("u"), [`${MES}/extra.txt`]: "x" };
    expect(pullFrom(more, { [`${MES}/resource.json`]: resource("u") }).skipped).toMatchObject([
      {
        detail: expect.stringContaining("lacks a file that core has"),
        fix: expect.stringContaining("copy"),
      },
    ]);
  });

  it("skips a resource nested in a skipped one when a generated file would be added to it", () => {
    const { skipped, rendered } = pullFrom(
      {
        [`${MES}/resource.json`]: "{}",
        [`${MES}/sub/resource.json`]: resource("u"),
        [`${MES}/sub/data.bin`]: "x",
      },
      {},
    );
    expect(skipped.map(({ path, reason }) => [path, reason])).toEqual([
      [MES, "not_round_trippable"],
      [`${MES}/sub`, "not_round_trippable"],
    ]);
    expect(rendered.tree.size).toBe(0);
  });

  it("reports the types and providers that an existing manifest excludes", () => {
    const live = { "ignition/opc-connection/O/config.json": "{}", "config-mode.json": "{}" };
    const { notInScope, excludedProviders, skipped } = pullFrom(
      live,
      { "ignition/tag-definition/System/A/tags.json": "{}" },
      IGNITION,
      "schema_version: 1\ntypes: [ignition/tag-definition]\n",
    );
    expect({ notInScope, excludedProviders, skipped }).toEqual({
      notInScope: ["ignition/opc-connection"],
      excludedProviders: ["System"],
      skipped: [],
    });
  });

  it("reads an unknown type by its shape when the manifest has a rule for it", () => {
    const live = {
      "com.acme/report/Daily/resource.json": resource("u"),
      "com.acme/report/Daily/config.json": "{}",
      "com.acme/report/Keyed/resource.json": resource("v"),
      "com.acme/report/Keyed/config.json": '{"token":"x"}',
    };
    const [unknown] = pullFrom(live, {}).skipped;
    expect(unknown?.fix).toContain("type_rules: { com.acme/report: { class: named } }");
    const places = "secret_places: [{ file: config.json, keys: [token] }]";
    const rule = `{ com.acme/report: { class: named, ${places} } }`;
    const manifest = `schema_version: 1\ntypes: []\ntype_rules: ${rule}\n`;
    const { skipped, rendered } = pullFrom(live, {}, IGNITION, manifest);
    expect(skipped).toMatchObject([{ path: "com.acme/report/Keyed", reason: "embedded_secret" }]);
    expect([...rendered.tree.keys()]).toEqual([
      "com.acme/report/Daily/config.json",
      "com.acme/report/Daily/resource.json",
    ]);
  });

  it("keeps an environment's copy without a secret when core's has one", () => {
    const live = (password: string) => ({
      [`${MES}/resource.json`]: resource("u"),
      [`${MES}/config.json`]: `{"password":${password}}`,
    });
    const { skipped, tree: repo } = pullFrom(live('"x"'), live("null"));
    expect(skipped).toMatchObject([{ path: MES, reason: "embedded_secret", only: "core" }]);
    expect([...repo.keys()].filter((path) => path.endsWith("config.json"))).toEqual([
      `modes/prod/resources/${MES}/config.json`,
    ]);
  });

  it("accepts uploads with carriage returns and one-line JSON without warnings", () => {
    const theme = "com.inductiveautomation.perspective/themes/dark";
    const live = { [`${theme}/resource.json`]: '{"files":[]}', [`${theme}/a.css`]: "a{}\r\n" };
    const { skipped, warnings, taken, present } = pullFrom(live, {});
    expect({ skipped, warnings }).toEqual({ skipped: [], warnings: [] });
    expect([taken, present]).toEqual([
      { units: 1, files: 2 },
      { units: 1, files: 2 },
    ]);
  });

  it("reports stock files and skips the folders in leave_out", () => {
    const image = (name: string) => ({
      [`ignition/images/${name}/resource.json`]: "{}",
      [`ignition/images/${name}/x.png`]: "x",
    });
    const live = { ...image("Builtin/a"), ...image("ours/b") };
    expect([...pullFrom(live, {}).stock]).toEqual([["ignition/images/Builtin", 2]]);
    const leaveOut =
      "schema_version: 1\ntypes: [ignition/images]\nleave_out: [ignition/images/Builtin]\n";
    const { notInScope, tree: repo } = pullFrom(live, {}, IGNITION, leaveOut);
    expect(notInScope).toEqual(["ignition/images/Builtin"]);
    expect([...repo.keys()]).toEqual([
      "resources/ignition/images/ours/b/resource.json",
      "resources/ignition/images/ours/b/x.png",
    ]);
  });

  it("checks each layer of a control plane separately", () => {
    const ssh = "policy/service/ssh";
    const { skipped } = pullFrom(
      { [`${ssh}/service.yaml`]: "base", [`${ssh}/.gitkeep`]: "" },
      { [`${ssh}/service.yaml`]: "over" },
      RINGWALL,
    );
    expect(skipped).toMatchObject([{ path: ssh, reason: "not_round_trippable" }]);
  });
});
