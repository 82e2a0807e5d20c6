import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { api } from "@ringwall/bus";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { program } from "../../support/programs.ts";

const NODE = {
  kind: "Node",
  metadata: { name: "node-1" },
  status: { addresses: [{ address: "10.9.0.1" }] },
};

const ENFORCE_NODES = `kind: Inventory
name: nodes
selector: kubernetes.io/role/node=true
mode: enforced
`;

/** Runs the node's agent as its DaemonSet does. */
function startAgent(directory: string, stateDir: string): AsyncDisposable & { log(): string } {
  const child = spawn(process.execPath, [program("agent"), "--addresses", "10.9.0.1"], {
    env: {
      PATH: process.env.PATH,
      RINGWALL_NODE: "node-1",
      RINGWALL_BACKEND: "file",
      RINGWALL_STATE_DIR: join(directory, stateDir),
      RINGWALL_JOIN: join(directory, "join"),
      RINGWALL_POD_TOKEN: join(directory, "pod-token"),
    },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const chunks: string[] = [];
  child.stdout.on("data", (chunk) => chunks.push(String(chunk)));
  const ended = once(child, "close");
  return {
    log: () => chunks.join(""),
    async [Symbol.asyncDispose]() {
      child.kill();
      await ended;
    },
  };
}

it("a deleted node leaves the registry, and comes back unless it was revoked", async () => {
  await using cluster = await startCluster();
  const { server, environment } = cluster;
  const metadata = { namespace: "ringwall", name: "agent", uid: "uid-1" };
  server.put({ kind: "Pod", metadata, spec: { nodeName: "node-1", hostNetwork: true } });
  server.put(NODE);
  await using plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  const { directory } = plane;
  const terms = ["--ids", "*", "--namespace", "nodes", "--service-account", "ringwall/agent"];
  const podToken = server.tokens.issue({ namespace: "ringwall", account: "agent", pod: "agent" });
  await writeFile(join(directory, "join"), await plane.must(["token", "create", ...terms]), {
    mode: 0o600,
  });
  await writeFile(join(directory, "pod-token"), podToken);
  await plane.must(["apply", "-f", "-"], ENFORCE_NODES);
  const records = async () => (await api(plane.bus).call("workload.list", {})).workloads;
  const joined = async () => {
    await eventually("the node's address", records, ([node]) => node?.addresses[0] === "10.9.0.1");
    await plane.synced(1);
  };
  const deleteNode = () => {
    server.delete(NODE);
    return eventually("an empty registry", records, (all) => all.length === 0);
  };

  {
    await using _running = startAgent(directory, "old");
    await joined();
    await deleteNode();
    server.put(NODE);
    await joined();
  }
  for (const stateDir of ["old", "new"]) {
    await deleteNode();
    await eventually(
      "convergence",
      async () => (await api(plane.bus).call("status.convergence", {})).converged,
    );
    server.put(NODE);
    await using _returned = startAgent(directory, stateDir);
    await joined();
  }

  await plane.must(["agent", "revoke", "node-1"]);
  await plane.must(["workload", "deregister", "node-1", "--override", "test"]);
  await using revoked = startAgent(directory, "new");
  await eventually("the refusal", () => revoked.log().includes("key-revoked"));
  expect((await records()).map(({ id }) => id)).not.toContain("node-1");
}, 180_000);
