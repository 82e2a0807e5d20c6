import { execFile, spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { lacksProgram, shellEnvironment } from "../../support/cli/shell-command.ts";
import { commandBlocks } from "../../support/docs/commands.ts";
import { readPage } from "../../support/docs/pages.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { program } from "../../support/programs.ts";

const AGENT = program("agent");
const DEADLINE_MS = 120_000;

/** Each "host" is a state directory. test/release/install runs the block over real SSH. */
const HOST_COMMANDS = {
  ssh: 'RINGWALL_STATE_DIR="$HOME/$1" exec sh -c "$2"',
  sed: "exit 0",
  systemctl: "exit 0",
};

it.skipIf(lacksProgram("jq"))(
  "imports a fleet and joins its hosts as docs/setup/import.md describes",
  async () => {
    const plane = await ControlPlane.start();
    onTestFinished(() => plane[Symbol.asyncDispose](), DEADLINE_MS);
    const runAgent = (id: string, directory: string, env: NodeJS.ProcessEnv = {}) => {
      const args = ["--workload", id, "--addresses", "10.9.9.9", "--backend", "file"];
      const state = ["--state-dir", join(plane.directory, directory)];
      const agent = spawn(process.execPath, [AGENT, ...args, ...state], { stdio: "ignore", env });
      onTestFinished(() => void agent.kill("SIGKILL"));
    };
    const apply = ["import", "csv", "-", "--apply"];
    const csv = /```csv\n([^`]*)/.exec(readPage("docs/setup/import.md"))?.[1] ?? "";
    await writeFile(join(plane.directory, "hosts.csv"), csv);

    // A shared token, for a host whose labels come from a printed document.
    const listing = JSON.stringify({ _meta: {}, web: { hosts: ["web-2"] } });
    const documents = await plane.must(["import", "ansible", "-"], listing);
    await plane.must(["apply", "-f", "-"], documents);
    const token = await plane.must(["token", "create", "--ids", "web-*", "--uses", "500"]);
    runAgent("web-2", "web-2", { RINGWALL_JOIN: token.trim() });

    // One token for each registered host.
    const block = commandBlocks().find(({ name }) => name === "import=join")?.text ?? "";
    const env = await shellEnvironment(plane, HOST_COMMANDS);
    const { stdout } = await promisify(execFile)("sh", ["-c", block], {
      cwd: plane.directory,
      env,
    });
    expect(stdout.match(/^\S+ has joined/gm)).toEqual(["web-1 has joined", "db-1 has joined"]);
    for (const id of ["web-1", "db-1"]) runAgent(id, `root@${id}.example.com`);
    await plane.synced(3);
    expect(await plane.must(apply, csv)).toBe("2 hosts: 0 added, 0 changed, 2 the same\n");

    const edited = "host,ip,role\nweb-1,10.1.1.7,web\nweb-2,10.1.1.2,web\n";
    expect(await plane.ringwall(apply, edited)).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("web-1: would lose env=prod"),
    });
    expect(await plane.ringwall([...apply, "--replace"], edited)).toMatchObject({
      stdout: "2 hosts: 0 added, 2 changed, 0 the same\n",
      stderr: expect.stringContaining("web-2: ignored 10.1.1.2"),
    });
    await plane.synced(3);
    const { workloads } = JSON.parse(await plane.must(["get", "workloads", "--json"]));
    const role = (value: string) => ({ key: "role", value });
    expect(workloads).toMatchObject([
      { id: "db-1", addresses: ["10.9.9.9"], labels: [{ key: "env" }, role("db")] },
      { id: "web-1", addresses: ["10.9.9.9"], labels: [role("web")] },
      { id: "web-2", addresses: ["10.9.9.9"], labels: [{ key: "group/web" }, role("web")] },
    ]);
  },
  3 * DEADLINE_MS,
);
