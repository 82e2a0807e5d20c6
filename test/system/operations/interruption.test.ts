import type { ChildProcess } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Bus, connectBus } from "@ringwall/bus/client";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DOCUMENTS = 500;

let plane: ControlPlane;
let bus: Bus;
let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-interruption-"));
  plane = await ControlPlane.start({ separate: true, workloads: ["web-1"] });
  bus = await connectBus({ ...plane.nats.access, name: "test", prefix: "rw" });
  await plane.must(["apply", "-f", "-"], group("first"));
}, 240_000);

afterAll(async () => {
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

function group(name: string): string {
  return `kind: AddressGroup\nname: ${name}\ncidrs: [10.1.0.0/16]\n`;
}

async function commits(): Promise<number> {
  const { commits } = JSON.parse(await plane.must(["history", "--json"]));
  return commits.length;
}

/** Runs a command and interrupts it as soon as a stream has more records than before. */
async function interruptedDuring(stream: string, args: readonly string[], stdin = "") {
  const records = async () => (await bus.jsm.streams.info(stream)).state.last_seq;
  const before = await records();
  let child: ChildProcess | undefined;
  const outcome = plane.spawn(args, stdin, (started) => {
    child = started;
  });
  await eventually(`a record in ${stream}`, records, (last) => last > before + 5);
  child?.kill("SIGINT");
  return outcome;
}

/** Runs a command and interrupts it as soon as it sends a request to `subject`. */
async function interruptedAsking(subject: string, args: readonly string[]) {
  let child: ChildProcess | undefined;
  bus.nc.subscribe(subject, { max: 1, callback: () => void child?.kill("SIGINT") });
  return plane.spawn(args, "", (started) => {
    child = started;
  });
}

/** Interrupts `token create` while its request waits at a frozen registrar. */
async function createInterrupted(noticed: () => void) {
  // Freeze the registrar as late as possible, when the CLI checks the environment. If it were
  // frozen longer, it would lose its partitions and could not answer until it regained them.
  bus.nc.subscribe("rw.api.config.tree", {
    max: 1,
    callback: () => plane.process("registrar").freeze(),
  });
  let child: ChildProcess | undefined;
  const sent = bus.nc.subscribe("rw.api.token.create", {
    max: 1,
    callback: () => {
      child?.kill("SIGINT");
    },
  });
  const outcome = await plane.spawn(
    ["--env", "prod", "token", "create", "--id", "late-1"],
    "",
    (started) => {
      child = started;
      started.stderr?.on("data", noticed);
    },
  );
  sent.unsubscribe();
  return outcome;
}

describe("Ctrl-C", () => {
  it("stops an apply during its upload, and nothing is committed", async () => {
    const before = await commits();
    const texts = Array.from({ length: DOCUMENTS }, (_unused, index) => group(`group-${index}`));
    const { code, stderr } = await interruptedDuring(
      "rw-BLOBS",
      ["apply", "-f", "-"],
      texts.join("---\n"),
    );
    expect({ code, stderr }).toEqual({
      code: 130,
      stderr: "error: interrupted; nothing was changed\n",
    });
    expect(await commits()).toBe(before);
  });

  it("stops an import between two workloads, and reports how many were registered", async () => {
    const pods = Array.from({ length: DOCUMENTS }, (_unused, index) => ({
      kind: "Pod",
      metadata: { name: `pod-${index}`, namespace: "shop", uid: `u-${index}`, labels: {} },
      status: {
        phase: "Running",
        podIP: `10.7.${index >> 8}.${(index & 255) + 1}`,
        podIPs: [{ ip: `10.7.${index >> 8}.${(index & 255) + 1}` }],
      },
      spec: { containers: [] },
    }));
    const file = join(directory, "pods.json");
    await writeFile(file, JSON.stringify({ kind: "List", items: pods }));
    const args = ["import", "kubernetes", "-f", file];
    const { code, stderr } = await interruptedDuring("KV_rw-REGISTRY", args);
    expect(code).toBe(130);
    expect(stderr).toMatch(/interrupted after \d+ changes?/);
    const { workloads } = JSON.parse(await plane.must(["get", "workloads", "--json"]));
    expect(workloads.length).toBeLessThan(DOCUMENTS);
  });

  it("stops an apply that waits for the rest of its standard input", async () => {
    const { code } = await plane.spawn(["apply", "-f", "-"], null, (child) => {
      // This exceeds the pipe buffer, so the write completes only once the CLI is reading.
      child.stdin?.write(`#${" ".repeat(1024 * 1024)}`, () => child.kill("SIGINT"));
    });
    expect(code).toBe(130);
  });

  it("waits for the reply to a change that was already sent, and reports the result", async () => {
    const { code, stdout } = await createInterrupted(() => plane.process("registrar").thaw());
    expect(code).toBe(0);
    expect(stdout).toMatch(/^rwj1/);
  });

  it("reports that a change was sent if no reply arrives", async () => {
    const { code, stderr } = await createInterrupted(() => undefined);
    plane.process("registrar").thaw();
    expect(code).toBe(130);
    expect(stderr).toContain("token.create was sent but not answered");
  });

  it("ends --wait, and says that the commit is stored", async () => {
    const before = await commits();
    await plane.must(["workload", "admit", "off-1", "role=off"]);
    const { code, stderr } = await interruptedAsking("rw.api.status.convergence", [
      "mode",
      "role=off",
      "enforced",
      "--expect=1",
      "--expect-closed=1",
      "--wait=60",
    ]);
    expect(code).toBe(130);
    expect(stderr).toMatch(/commit \d+ is stored, but has not converged/);
    expect(await commits()).toBe(before + 1);
  });
});
