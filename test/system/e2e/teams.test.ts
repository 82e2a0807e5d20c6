import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type CliResult, runCli } from "../../../packages/operator/cli/src/testing/run-cli.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const ruleset = (name: string, scope: string, port = 443): string =>
  `kind: Ruleset\nname: ${name}\nscope: ${scope}\nrules: [{peers: [{cidr: 10.0.0.0/8}], entries: [{protocol: tcp, ports: [${port}]}]}]\n`;

let plane: ControlPlane;
beforeAll(async () => {
  plane = await ControlPlane.start();
  await plane.must(["apply", "-f", "-"], ruleset("shop", "team=shop"));
});
afterAll(() => plane?.close());

async function write(path: string, text: string): Promise<string> {
  const file = join(plane.directory, path);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, text);
  return file;
}

function add(name: string, ...options: string[]): ReturnType<ControlPlane["ringwall"]> {
  const places = ["--keys", plane.nats.keysOf(""), "--out", join(plane.directory, name)];
  return plane.ringwall(["operator", "add", name, ...places, ...options]);
}

function as(name: string, ...args: string[]): Promise<CliResult> {
  return runCli(["--context", join(plane.directory, name), ...args]);
}

async function head(): Promise<string> {
  return String((await plane.operator.head())?.inputs?.configSequence);
}

describe("an author with a scope", () => {
  it.each([
    [["--scope", "team=a"], "--scope requires --role author"],
    [["--role", "operator", "--scope", "team=a"], "--scope requires --role author"],
    [["--role", "author", "--scope", ""], "--scope needs a selector"],
    [["--role", "author", "--scope", "team"], "write a selector"],
    [["--role", "author", "--namespaces", "a"], "--namespaces requires --scope"],
    [["--role", "author", "--scope", "team=a", "--namespaces", "*"], "not a valid namespace"],
  ])("is not made from %j", async (options, message) => {
    const { code, stderr } = await add("nobody", ...options);
    expect(code).toBe(EXIT_CODES.usage);
    expect(stderr).toContain(message);
  });

  it("can commit with the longest scope that is accepted", async () => {
    const name = "w".repeat(64);
    const values = Array.from({ length: 100 }, (_, index) => `${1000 + index}`);
    const scope = (count: number) => [
      "--role",
      "author",
      "--scope",
      `Team=${values.slice(0, count).join("|")}`,
    ];
    expect((await add(name, ...scope(100))).stderr).toContain("the limit is 500");
    expect((await add(name, ...scope(99))).code).toBe(0);
    const file = await write("wide.yaml", ruleset("wide", "Team=1000"));
    expect(await as(name, "apply", "-f", file, "--dry-run")).toMatchObject({ code: 0 });
  });

  it("is listed with its scope", async () => {
    await add("search", "--role", "author", "--scope", "team=search", "--namespaces", "search");
    const list = ["operator", "list", "--keys", plane.nats.keysOf("")];
    expect(await plane.must(list)).toMatch(
      /search: author, active.*\n {2}scope: team=search\n {2}namespaces: search\n/,
    );
    expect(JSON.parse(await plane.must([...list, "--json"])).operators.at(-1)).toMatchObject({
      role: "author",
      scope: { selector: "team=search", namespaces: ["search"] },
    });
  });

  it("applies, deletes and rolls back only its own rules", async () => {
    const first = await head();
    await plane.must(["apply", "-f", "-"], ruleset("shop", "team=shop", 8443));
    const second = await head();
    const own = await write("own.yaml", ruleset("search", "team=search"));
    expect(await as("search", "apply", "-f", own)).toMatchObject({ code: 0 });
    const third = await head();
    for (const args of [
      ["apply", "-f", await write("other.yaml", ruleset("open", "team=shop"))],
      ["delete", "ruleset", "shop"],
      ["rollback", "--to", first, "--yes"],
    ]) {
      const { code, stderr } = await as("search", ...args);
      expect(stderr).toContain("search has the scope team=search");
      expect(code).toBe(EXIT_CODES.denied);
    }
    expect(await head()).toBe(third);
    expect(await as("search", "rollback", "--to", second, "--yes")).toMatchObject({ code: 0 });
  });
});

describe("apply -f of a document that has an overlay", () => {
  const db = (port: number): string => ruleset("db", "role=db", port);
  const PATH = "policy/ruleset/db/ruleset.yaml";
  beforeAll(async () => {
    await plane.must(["apply", "-f", "-"], db(1));
    await plane.must(["apply", "-f", "-", "--layer", "environment"], db(2));
  });

  it("writes the layer in effect", async () => {
    expect(await plane.must(["apply", "-f", "-"], db(5432))).toContain("~ ruleset db (overlay)");
    expect(await plane.must(["get", "rulesets", "--json"])).toContain("5432");
  });

  it.each([1, 3])("refuses the hidden layer, changed or not (port %d)", async (port) => {
    const before = await head();
    const inRepo = await write(`gateways/g/resources/${PATH}`, db(port));
    for (const args of [["-", "--layer", "core"], [inRepo]]) {
      const { code, stderr } = await plane.ringwall(["apply", "-f", ...args], db(port));
      expect(stderr).toContain("this has no effect");
      expect(code).toBe(EXIT_CODES.invalid);
    }
    expect(await head()).toBe(before);
  });

  it("warns about the hidden layer if the input has both", async () => {
    const core = await write(`gateways/g/resources/${PATH}`, db(4));
    const overlay = await write(`gateways/g/modes/prod/resources/${PATH}`, db(5));
    const apply = () => plane.ringwall(["apply", "-f", core, overlay]);
    expect(await apply()).toMatchObject({ code: 0, stderr: expect.stringContaining("no effect") });
    expect((await apply()).stderr).not.toContain("no effect");
  });

  it("is undone in both layers by delete", async () => {
    const output = await plane.must(["delete", "ruleset", "db"]);
    expect(output).toContain("- ruleset db\n- ruleset db (overlay)");
  });
});
