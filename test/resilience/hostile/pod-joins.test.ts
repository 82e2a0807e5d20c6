import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { joinHost } from "@ringwall/bus";
import { type JoinToken, parseJoinToken } from "@ringwall/keys";
import { ClusterServer } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { program } from "../../support/programs.ts";

const AGENT = { namespace: "ringwall", account: "agent", pod: "agent-a" };

let running: Cluster;
let cluster: ClusterServer;
let plane: ControlPlane;
let line: string;
let text: JoinToken;
beforeAll(async () => {
  running = await startCluster();
  cluster = running.server;
  cluster.put(pod("ringwall", "agent-a", "node.a"));
  cluster.put(pod("ringwall", "agent-b", "node-b"));
  cluster.put(pod("ringwall", "agent-c", "db-1"));
  cluster.put(pod("shop", "web-1", "node.a"));
  const { environment } = running;
  plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  const account = ["--service-account", "ringwall/agent", "--expires", "3650d"];
  line = await plane.must(["token", "create", "--ids", "*", "--namespace", "nodes", ...account]);
  text = parseJoinToken(line);
  const shop = ["--namespace", "shop", "--services", "none"];
  const shops = await plane.must(["token", "create", "--id", "db-1", ...shop]);
  await joinHost({ text: parseJoinToken(shops), workloads: ["db-1"] });
});
afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await running?.[Symbol.asyncDispose]();
});

function pod(namespace: string, name: string, node: string): object {
  const metadata = { namespace, name, uid: `uid-${name}` };
  return { apiVersion: "v1", kind: "Pod", metadata, spec: { nodeName: node, containers: [] } };
}

/** Runs a node's agent as its DaemonSet would until it has joined, and returns its output. */
async function joinNode(stateDir: string, podToken: string): Promise<string> {
  const files = { join: join(plane.directory, "join"), token: join(plane.directory, "pod-token") };
  await writeFile(files.join, line, { mode: 0o600 });
  await writeFile(files.token, podToken, { mode: 0o600 });
  const child = spawn(process.execPath, [program("agent")], {
    env: {
      PATH: process.env.PATH,
      RINGWALL_NODE: "node.a",
      RINGWALL_BACKEND: "file",
      RINGWALL_STATE_DIR: join(plane.directory, stateDir),
      RINGWALL_JOIN: files.join,
      RINGWALL_POD_TOKEN: files.token,
    },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let said = "";
  const joined = new Promise<void>((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk) => {
        said += chunk;
        if (said.includes("this host has joined")) resolve();
      });
    }
  });
  const ended = once(child, "close");
  await Promise.race([joined, ended]);
  child.kill("SIGTERM");
  await ended;
  // On shutdown, the harness scans this log for leaked seeds and join tokens.
  await writeFile(join(plane.directory, `${stateDir}.log`), said);
  expect(said).not.toContain(podToken);
  return said;
}

describe("the pod of a node's agent", () => {
  it("joins as its node, and joins again after the node is reinstalled", {
    tags: "core",
  }, async () => {
    const token = cluster.tokens.issue(AGENT);
    expect(await joinNode("first", token)).toContain("this host has joined");
    expect(await joinNode("second", token)).toContain("this host has joined");
    const { workloads } = JSON.parse(await plane.must(["get", "workloads", "--json"]));
    expect(workloads.map(({ id }: { id: string }) => id)).toContain("node__a");
  });

  it("cannot rejoin after its agent was revoked, until an admin issues a token for it", {
    tags: "core",
  }, async () => {
    const podToken = cluster.tokens.issue(AGENT);
    const workloads = ["node__a"];
    await joinHost({ text, workloads, podToken });
    await plane.must(["agent", "revoke", "node__a"]);
    await expect(joinHost({ text, workloads, podToken })).rejects.toThrow("was revoked; to rejoin");
    const own = parseJoinToken(await plane.must(["token", "create", "--id", "node__a"]));
    await joinHost({ text: own, workloads });
  });
});

describe("the holder of the nodes' join token", () => {
  it.each<readonly [string, string, string, () => string | undefined]>([
    ["without a pod", "node-b", "only pods of ringwall/agent can join", () => undefined],
    ["with a text", "node-b", "not a Kubernetes service account token", () => "a.b.c"],
    [
      "with a token for the API server",
      "node-b",
      "project one with audience: ringwall",
      () => cluster.tokens.issue({ ...AGENT, audience: "https://kubernetes.default.svc" }),
    ],
    [
      "with a token that has ended",
      "node-b",
      "(token-expired)",
      () => cluster.tokens.issue({ ...AGENT, seconds: -5 }),
    ],
    [
      "with a token that no cluster made",
      "node-b",
      "does not accept the pod's token",
      () => new ClusterServer().tokens.issue(AGENT),
    ],
    [
      "with a token of a pod that is gone",
      "node-b",
      "has been invalidated",
      () => cluster.tokens.issue({ ...AGENT, pod: "agent-z" }),
    ],
    [
      "with a token of no pod",
      "node-b",
      "not bound to a pod",
      () => cluster.tokens.issue({ namespace: "ringwall", account: "agent" }),
    ],
    [
      "from another namespace",
      "node__a",
      "for pods of ringwall/agent, not of shop/agent",
      () => cluster.tokens.issue({ namespace: "shop", account: "agent", pod: "web-1" }),
    ],
    [
      "as a host outside of the cluster after which its node is called",
      "db-1",
      "(id-taken)",
      () => cluster.tokens.issue({ ...AGENT, pod: "agent-c" }),
    ],
    [
      "as another node",
      "node-b",
      "runs on node node.a: it joins as node__a",
      () => cluster.tokens.issue(AGENT),
    ],
  ])("cannot join %s", { tags: "core" }, async (_how, workload, words, podToken) => {
    const token = podToken();
    const shown = token === undefined ? {} : { podToken: token };
    await expect(joinHost({ text, workloads: [workload], ...shown })).rejects.toThrow(words);
  });

  it("cannot join while the Kubernetes API is unreachable", { tags: "core" }, async () => {
    const podToken = cluster.tokens.issue({ ...AGENT, pod: "agent-b" });
    const ask = () => joinHost({ text, workloads: ["node-b"], podToken, timeoutMs: 10_000 });
    await cluster.stop();
    await expect(ask()).rejects.toThrow(/could not verify it.*\(unavailable\)/);
    const { workloads } = JSON.parse(await plane.must(["get", "workloads", "--json"]));
    expect(workloads.map(({ id }: { id: string }) => id)).not.toContain("node-b");
  });
});
