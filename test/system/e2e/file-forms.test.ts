import { mkdir, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";

const CLEAN = `kind: Ruleset
name: db
scope:
  version: "1.10"
  rack: "010"
  "2": "true"
rules:
  - peers:
      - cidr: 10.9.0.7/32
    entries:
      - protocol: tcp
        ports: [80, 443]
  - peers:
      - cidr: 10.9.0.7/32
    entries:
      - protocol: udp
        ports: [53]
`;
const INVENTORY = `kind: Inventory\r
name: &id db-1\r
workload: *id\r
labels:\r
  <<: {version: 1.10, rack: 010}\r
  # Keep this comment.\r
  2: &yes true\r
  pci: *yes\r
  backup: no\r
`;
const RULESET = "gateways/acme/resources/policy/ruleset/db/ruleset";
const PEERS = "peers:\n      - cidr: 10.9.0.7/32";
const UDP = "protocol: udp\n        ports: [53]";

type Files = Readonly<Record<string, string | Uint8Array>>;

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");
const ports = (value: string) => CLEAN.replace("[80, 443]", value);
const tabs = (text: string) => text.replace(/^ +/gm, (indent) => "\t".repeat(indent.length / 2));

/** Spellings of `CLEAN`, with the extension of the file if it is not `.yaml`. */
const SPELLINGS: readonly (readonly [string, string | Uint8Array, string?])[] = [
  ["labels without quotes", CLEAN.replaceAll('"', "")],
  ["an alias", CLEAN.replace("peers:", "peers: &p").replace(PEERS, "peers: *p")],
  [
    "a merge key",
    CLEAN.replace("- peers:", "- &r\n    peers:").replace(/(?<=- )peers:\n.*/, "<<: *r"),
  ],
  ["ports with commas", ports('"80, 443"').replace("[53]", "53")],
  ["ports with their protocol", ports("[tcp/80, 443/tcp]").replace(UDP, "udp/53")],
  ["addresses without a length", CLEAN.replaceAll("/32", "").replace(UDP, "53/udp")],
  ["CRLF in a .yml file", CLEAN.replaceAll("\n", "\r\n"), ".yml"],
  ["a byte order mark before a comment", `\ufeff# DB\n---\n${CLEAN}`, ".YAML"],
  ["a directive", `%YAML 1.2\n---\n${CLEAN}...\n`],
  ["UTF-16", utf16(CLEAN.replaceAll("\n", "\r\n")), ".yml"],
];

/** Whitespace that YAML does not allow, but that a repo pulled from 0.8.0 can hold. */
const OLD_WHITESPACE: readonly (readonly [string, string, RegExp])[] = [
  ["tabs", tabs(CLEAN), /:4: error.*tab \(U\+0009\)/],
  ["no-break spaces", CLEAN.replaceAll(" ", "\u00a0"), /:1: error.*space \(U\+00A0\)/],
];

const REFUSED: readonly (readonly [string, string | Uint8Array, RegExp])[] = [
  ...["[]", "", '""'].map(
    (value) =>
      [`ports: ${value}`, ports(value), /:12: error\[ports-empty\].*omit the key/] as const,
  ),
  ["a thousands separator", ports('"8,080"'), /:12: error\[port-spec\].*"8,080"/],
  ["another protocol's port", ports("[udp/80]"), /:12: error\[port-spec\]/],
  ["a dash that is no hyphen", ports("[80\u201390]"), /:12: error.*dash \(U\+2013\)/],
  ["a bare number as an entry", CLEAN.replace(UDP, "53"), /:16: error.*write tcp\/22/],
  ["Latin-1", Buffer.from(`${CLEAN}# café\n`, "latin1"), /:18: error\[encoding\] byte 0xE9/],
  ["tabs mixed with spaces", CLEAN.replace("  rack", "\track"), /:5: error.*tab \(U\+0009\)/],
  [
    "aliases that expand too far",
    CLEAN +
      Array.from({ length: 30 }, (_, i) => `  - &a${i + 1} [${i ? `*a${i}, *a${i}` : ""}]\n`).join(
        "",
      ),
    /error\[document-size\] aliases add more than/,
  ],
];

/** The tests share one control plane with one host. */
describe("files as people write them", { timeout: 120_000 }, () => {
  let plane: ControlPlane;
  let clean: unknown;

  beforeAll(async () => {
    plane = await ControlPlane.start({ workloads: ["db-1"] });
    const folder = await write({ "db.yaml": CLEAN, "db-1.yaml": INVENTORY });
    await must("apply", "-f", folder, "--env", "prod");
    await must("workload", "admit", "db-1", ...ADMITTED);
    await plane.synced(1);
    await must("apply", "-f", folder, "--wait");
    clean = await liveState();
  }, 180_000);

  afterAll(() => plane[Symbol.asyncDispose]());

  async function ringwall(...args: readonly string[]): Promise<{ code: number; text: string }> {
    const { code, output: text } = await runAsAdmin(plane, args);
    return { code, text };
  }

  async function must(...args: readonly string[]): Promise<string> {
    const { code, text } = await ringwall(...args);
    expect(code, text).toBe(0);
    return text;
  }

  async function write(files: Files): Promise<string> {
    const root = await mkdtemp(join(plane.directory, "files-"));
    for (const [path, content] of Object.entries(files)) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      await writeFile(join(root, path), content);
    }
    return root;
  }

  function repoOf(files: Files): Promise<string> {
    return write({
      "targets/prod.yml": utf16('schema_version: "1"\r\ngateway: acme\r\nenvironment: prod\r\n'),
      "gateways/acme/manifest.yml": 'schema_version: "1"\ntypes:\n  - policy/ruleset\n',
      ...files,
    });
  }

  const at = (repo: string) => ["--repo", repo, "--env", "prod"];
  const applyRepo = (repo: string) => must("apply", ...at(repo), "--allow-drift", "test", "--wait");

  /** The host's policy version. It changes with any rule id. */
  async function version(): Promise<number> {
    return JSON.parse(await must("get", "workloads", "--json")).workloads[0].version;
  }

  async function liveState(): Promise<unknown> {
    const { rulesets } = JSON.parse(await must("get", "rulesets", "--json"));
    // The first apply of a repo makes it the owner.
    return { rulesets: rulesets.map(({ owner: _, ...rest }) => rest), version: await version() };
  }

  it.each(SPELLINGS)("reads %s like the clean file", async (_, content, extension = ".yaml") => {
    await must("apply", "-f", await write({ [`db${extension}`]: content }), "--wait");
    expect(await liveState()).toEqual(clean);
    const repo = await repoOf({ [RULESET + extension]: content });
    await must("lint", "repo", repo, "--env", "prod");
    await applyRepo(repo);
    expect(await liveState()).toEqual(clean);
    expect(await must("apply", "-f", repo)).toContain("nothing changed");
    expect(await must("pull", ...at(repo), "--yes")).toContain("0 added, 0 changed, 0 removed");
    expect(await readFile(join(repo, RULESET + extension))).toEqual(Buffer.from(content));
  });

  it.each(OLD_WHITESPACE)("refuses %s in a file, but not in a repo", async (_, text, message) => {
    const refused = await ringwall("apply", "-f", await write({ "db.yaml": text }));
    expect(refused).toEqual({ code: 3, text: expect.stringMatching(message) });
    await applyRepo(await repoOf({ [`${RULESET}.yaml`]: text }));
    const pulled = await repoOf({});
    await must("pull", ...at(pulled), "--yes");
    expect(await readFile(join(pulled, `${RULESET}.yaml`), "utf8")).toBe(text);
    await must("lint", "repo", pulled, "--env", "prod");
    expect(await must("apply", "-f", pulled)).toContain("nothing changed");
    expect(await liveState()).toEqual(clean);
  });

  it.each(REFUSED)("refuses %s and names the cause", async (_, content, message) => {
    const repo = await repoOf({ [`${RULESET}.yaml`]: content });
    for (const args of [
      ["apply", "-f", await write({ "db.yaml": content })],
      ["apply", ...at(repo)],
      ["plan", ...at(repo)],
      ["lint", "repo", repo, "--env", "prod"],
    ]) {
      expect(await ringwall(...args)).toEqual({ code: 3, text: expect.stringMatching(message) });
    }
    expect(await liveState()).toEqual(clean);
  });

  it("only warns about empty ports in a stored file that stays the same", async () => {
    const estate = join(plane.directory, "snapshot.json");
    await must("get", "workloads", "--export", estate);
    const snapshot = JSON.parse(await readFile(estate, "utf8"));
    const stored = snapshot.files.find(({ path }: { path: string }) => path.includes("ruleset"));
    stored.data = Buffer.from(ports("[]")).toString("base64");
    await writeFile(estate, JSON.stringify(snapshot));
    const same = await repoOf({ [`${RULESET}.yaml`]: ports("[]") });
    const changed = await repoOf({ [`${RULESET}.yaml`]: `${ports("[]")}# changed\n` });
    for (const command of [
      ["plan", "--repo"],
      ["lint", "repo"],
    ]) {
      const args = (repo: string) => [...command, repo, "--env", "prod", "--estate", estate];
      expect(await must(...args(same))).toContain("warning[ports-empty]");
      expect((await ringwall(...args(changed))).text).toContain("error[ports-empty]");
    }
  });

  it("shows descriptions, which change no policy version", async () => {
    const before = await version();
    const described = (ticket: string) =>
      CLEAN.replace("scope:", `description: see ${ticket}\nscope:`).replace(
        "    entries:",
        "    description: nightly backup\n    entries:",
      );
    await must("apply", "-f", await write({ "db.yaml": described("OPS-1") }), "--wait");
    expect(await must("get", "rulesets")).toContain("see OPS-1");
    await applyRepo(await repoOf({ [`${RULESET}.yaml`]: described("OPS-2") }));
    expect(await must("get", "rulesets", "db")).toMatch(/see OPS-2.*nightly backup/s);
    for (const target of ["tcp/443", "443/tcp"]) {
      const text = await must("explain", "10.9.0.7", "db-1", target);
      expect(text).toMatch(/ALLOWED.*see OPS-2.*nightly backup/s);
    }
    expect(await version()).toBe(before);
  });

  it("reads JSON and upper-case names in a folder, and names what it skips", async () => {
    const service = (name: string) => `{"kind":"Service","name":"${name}","entries":["tcp/1"]}`;
    const folder = await write({
      "x.json": service("a"),
      "X.YAML": service("b"),
      "x.yaml.txt": service("c"),
      "package.json": "{}",
      ".cache/one": "",
      ".cache/two": "",
    });
    const text = await must("apply", "-f", folder, "--dry-run");
    expect(text).toContain("2 added");
    const skipped = text.match(/[^/]+(?=: warning\[file-skipped\])/g);
    expect(skipped).toEqual([".cache", "package.json", "x.yaml.txt"]);
  });

  it("warns about an overlay that no target uses", async () => {
    const overlay = (name: string) => `${RULESET.replace("acme", `acme/modes/${name}`)}.yaml`;
    const repo = await repoOf({
      [`${RULESET}.yaml`]: CLEAN,
      [overlay("production")]: CLEAN,
      [overlay("test")]: CLEAN,
      "targets/test.yaml": "schema_version: 1\ngateway: acme\nenvironment: test\n",
    });
    for (const args of [
      ["lint", "repo"],
      ["plan", "--repo"],
      ["apply", "--dry-run", "-f"],
    ]) {
      const text = await must(...args, repo, "--env", "prod");
      expect(text.match(/\w+(?=: warning\[overlay-unused\])/g)).toEqual(["production"]);
    }
  });

  it("keeps the other labels as typed when label and mode rewrite a document", async () => {
    await must("label", "db-1", "2=0x10", "rack-");
    await must("mode", "db-1", "simulation");
    const { inventory } = JSON.parse(await must("get", "inventory", "--json"));
    expect(inventory[0].labels).toEqual({ version: "1.10", 2: "0x10", pci: "true", backup: "no" });
    expect(inventory[0]).toMatchObject({ workload: "db-1", mode: "simulation" });
  });

  it("imports kubectl's YAML", async () => {
    const pod = `- kind: Pod
  metadata: {name: web, namespace: shop, uid: a1, labels: {version: 2.50}}
  status: {phase: Running, podIP: 10.4.0.1}\n`;
    const folder = await write({ "pods.yaml": utf16(`items:\n${pod}kind: List\n`) });
    await must("import", "kubernetes", "-f", join(folder, "pods.yaml"));
    expect(await must("get", "workloads", "--json")).toContain('"2.50"');
  });
});
