import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runCli } from "../testing/index.ts";
import { markdownLines } from "./markdown.ts";
import { Out } from "./out.ts";

const ESC = "\u001b";
/** Starts a line of its own, sets a colour, clears the screen, reverses text and opens markup. */
const HOSTILE = `x\n### FORGED\r${ESC}[31m${ESC}[2J\u009b\u0007\u202e\u2028\`<!--`;
const UNSAFE = /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u;

function expectInert(output: string): void {
  expect(output).not.toMatch(UNSAFE);
  expect(output).not.toMatch(/^\s*### FORGED/m);
}

/** Outside code spans, Markdown must have no unescaped HTML. */
function expectInertMarkdown(output: string): void {
  expectInert(output);
  expect(output.replace(/\\.|`[^`\n]*`/g, "")).not.toMatch(/[<`]/);
}

function capture(options: { readonly json?: boolean; readonly isTTY?: boolean }) {
  const written: string[] = [];
  const sink = { write: (text: string) => written.push(text), isTTY: options.isTTY === true };
  const json = options.json === true;
  const out = new Out({ stdout: sink, stderr: sink, json, colour: true, environment: {} });
  return { out, text: () => written.join("") };
}

describe("Out", () => {
  const finding = { file: HOSTILE, path: HOSTILE, rule: HOSTILE, message: HOSTILE };
  const findings = [{ ...finding, line: 1, warning: false }];
  const failure = new OperatorError("invalid", HOSTILE, {
    hint: HOSTILE,
    lines: [HOSTILE],
    findings,
  });
  const writers: Readonly<Record<string, (out: Out) => unknown>> = {
    result: (out) => out.result({ text: HOSTILE }, () => [HOSTILE]),
    event: (out) => out.event({ text: HOSTILE }, () => HOSTILE),
    table: (out) => out.lines(out.table([{ title: "TEXT", cell: String }], [HOSTILE])),
    note: (out) => out.note(HOSTILE),
    warn: (out) => out.warn(HOSTILE),
    failure: (out) => out.failure(failure),
  };

  it.each(Object.entries(writers))("%s escapes users' text", (_name, write) => {
    for (const json of [false, true]) {
      const { out, text } = capture({ json });
      write(out);
      expect(text()).toContain("FORGED");
      expectInert(text());
    }
  });

  it("keeps its own colours and removes the same colour from users' text", () => {
    const { out, text } = capture({ isTTY: true });
    out.lines([out.paint.red(`a${ESC}[31mb\nc`)]);
    expect(text()).toBe(`${ESC}[31ma\ufffd[31mb\\nc${ESC}[39m\n`);
  });

  it("loses no character in JSON", () => {
    const { out, text } = capture({ json: true });
    out.result({ [HOSTILE]: HOSTILE }, () => []);
    expect(JSON.parse(text())).toEqual({ [HOSTILE]: HOSTILE });
  });
});

it("markdownLines escapes titles and items", () => {
  expectInertMarkdown(markdownLines(HOSTILE, [{ title: HOSTILE, lines: [HOSTILE] }]).join("\n"));
});

const SERVICE = { service: "shop/db" };
const ENTRIES = [{ protocol: "tcp", ports: ["5432"] }];
const PEERS = [{ workloads: { role: "web" } }, { addressGroup: "g" }, { cidr: "10.1.0.0/16" }];
const RULE_ID = "6f1c2a54-0d3e-4b7a-9c11-5e8f7a2b3c4d";
const RULE = { id: RULE_ID, name: "in", peers: PEERS, services: ["s"], entries: ENTRIES };
const RESOURCES = "gateways/g/resources";

/** A valid repo with every kind of document. JSON is YAML. */
const FILES: Readonly<Record<string, unknown>> = {
  "targets/prod.yaml": { schema_version: 1, gateway: "g", environment: "prod" },
  [`${RESOURCES}/policy/ruleset/r/ruleset.yaml`]: {
    kind: "Ruleset",
    name: "r",
    scope: { role: "db" },
    rules: [RULE],
  },
  [`${RESOURCES}/policy/service/s/service.yaml`]: { kind: "Service", name: "s", entries: ENTRIES },
  [`${RESOURCES}/policy/address-group/g/address-group.yaml`]: {
    kind: "AddressGroup",
    name: "g",
    cidrs: ["10.2.0.0/16"],
  },
  [`${RESOURCES}/policy/traffic-route/shop/t/traffic-route.yaml`]: {
    kind: "TrafficRoute",
    namespace: "shop",
    name: "t",
    sources: [{ service: "*" }],
    destinations: [SERVICE],
    split: [
      { weight: 1, tags: SERVICE },
      { weight: 1, tags: { ...SERVICE, version: "v2" } },
    ],
  },
  [`${RESOURCES}/policy/inventory/i/inventory.yaml`]: {
    kind: "Inventory",
    name: "i",
    workload: "db",
    labels: { tier: "data" },
    mode: "enforced",
    outbounds: ["shop/db"],
  },
  [`${RESOURCES}/policy/alert-sink/a/alert-sink.yaml`]: {
    kind: "AlertSink",
    name: "a",
    url: "https://alerts.example.org",
    events: ["held"],
  },
  [`${RESOURCES}/tests/connection-tests/c/connection-tests.yaml`]: {
    kind: "ConnectionTests",
    name: "c",
    tests: [{ from: "web", to: "db", allowed: ["5432/tcp"], denied: ["23/tcp"] }],
  },
};

/** Returns one copy of `value` for each key and string in it, with hostile text in that place. */
function mutations(value: unknown, path: string): [path: string, value: unknown][] {
  if (typeof value === "string") return [[path, value + HOSTILE]];
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    const isList = Array.isArray(value);
    const changed = mutations(inner, `${path}.${key}`).map(([at, each]): [string, unknown] => [
      at,
      isList ? Object.assign([...value], { [key]: each }) : { ...value, [key]: each },
    ]);
    const extra: [string, unknown] = [`${path} key`, { ...value, [HOSTILE]: inner }];
    return isList || key !== Object.keys(value)[0] ? changed : [...changed, extra];
  });
}

describe("hostile text in a document", () => {
  let root: string;

  async function write(file: string, value: unknown): Promise<void> {
    await mkdir(dirname(join(root, file)), { recursive: true });
    await writeFile(join(root, file), JSON.stringify(value));
  }

  const ringwall = (...args: readonly string[]) => runCli(args);

  /** Runs every command that shows documents without a control plane. Markdown is the first. */
  async function outputs() {
    const repo = ["--repo", root, "--env", "prod"];
    const estate = ["--estate", join(root, "estate.json")];
    return [
      await ringwall("plan", ...repo, ...estate, "--markdown"),
      await ringwall("plan", ...repo, ...estate, "--flows", "--diff"),
      await ringwall("plan", ...repo, ...estate, "--flows", "--diff", "--json"),
      await ringwall("lint", "repo", root, "--env", "prod", ...estate),
      await ringwall("render", ...repo),
    ] as const;
  }

  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), "ringwall-text-"));
    const workload = (id: string, address: string) => ({
      id,
      addresses: [address],
      labels: { role: id },
      rows: [{ service: `shop/${id}`, port: 1, ports: [1], portClasses: { 1: 1 }, weight: 1 }],
      outbounds: ["shop/db"],
      presence: "PRESENCE_LIVE",
    });
    const workloads = [workload("web", "10.0.0.1"), workload("db", "10.0.0.2")];
    await write("estate.json", { environment: "prod", workloads });
    const types = Object.keys(FILES).flatMap(
      (file) => /(?:policy|tests)\/[a-z-]+/.exec(file) ?? [],
    );
    await write("gateways/g/manifest.yaml", { schema_version: 1, types });
    for (const [file, value] of Object.entries(FILES)) await write(file, value);
    for (const { code, stderr } of await outputs()) expect(code, stderr).toBe(0);
  });

  afterAll(() => rm(root, { recursive: true, force: true }));

  it.each(Object.entries(FILES))(
    "stays text in every output: %s",
    { timeout: 120_000 },
    async (file, valid) => {
      for (const [field, value] of mutations(valid, "")) {
        await write(file, value);
        const results = await outputs();
        expectInertMarkdown(results[0].stdout);
        for (const { code, stdout, stderr } of results) {
          expect(code, `${field} causes an internal error: ${stderr}`).not.toBe(1);
          expectInert(stdout + stderr);
        }
      }
      await write(file, valid);
    },
  );
});
