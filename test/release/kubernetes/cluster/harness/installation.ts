import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { CHART, provideHelm } from "../../../../../scripts/kubernetes/helm.ts";
import { MAIN, NODE } from "../../../../support/cli/command.ts";
import { kubectl, TEST_LABEL } from "./kubectl.ts";
import { CONTROLS_MACHINES, RESOLVER_SERVICE } from "./machines.ts";
import { converge, ringwall } from "./ringwall.ts";
import { documentedBlock, retry, run, runDocumented } from "./shell.ts";

/**
 * Installs Ringwall with the commands of docs/kubernetes/overview.md, and enforces all pods. Sets the
 * variables that the rest of the harness reads. Disposing of the result uninstalls it.
 *
 * If RINGWALL_TEST_DIR is set, the keys are kept there, and the installation is kept and reused.
 * RINGWALL_TEST_PROFILE selects the chart's profile.
 */
export async function install(): Promise<AsyncDisposable> {
  const kept = process.env.RINGWALL_TEST_DIR;
  const directory = kept ? resolve(kept) : mkdtempSync(join(tmpdir(), "ringwall-kubernetes-"));
  prepareEnvironment(directory);
  await using stack = new AsyncDisposableStack();
  if (existsSync(process.env.RINGWALL_CONTEXT ?? "")) return stack.move();
  if ((await kubectl("get", "namespace", "ringwall", "--ignore-not-found")) !== "") {
    throw new Error("the namespace ringwall exists, and the suite would remove that installation");
  }
  // The project's cluster is removed as a whole.
  if (!kept && !CONTROLS_MACHINES) stack.defer(uninstall);
  await runWithSuiteValues("install");
  await runDocumented("connect");
  await retry(converge);
  // Only here is an installation new, and only on a bridged network can its pods forge addresses.
  if (process.env.RINGWALL_CLUSTER_CNI === "flannel") await retry(checkNoWarning, 1000);
  await runDocumented("enforce");
  return stack.move();
}

async function checkNoWarning(): Promise<void> {
  const text = await ringwall("doctor");
  if (!text.includes(" 0 with warnings,")) throw new Error(`a new installation warns:\n${text}`);
}

/** Runs a block of the documentation, and adds the suite's values to its `helm` command. */
export function runWithSuiteValues(block: string, ...more: readonly string[]): Promise<string> {
  const profile = process.env.RINGWALL_TEST_PROFILE || "small";
  const values = [
    `profile=${profile}`,
    // The tests probe ports and then close them.
    "controlPlane.env.RINGWALL_GUARD=off",
    ...(CONTROLS_MACHINES ? [`agent.dns.resolvers={auto,${RESOLVER_SERVICE}}`] : []),
    // On an overlay, the tests need a node that reaches all of the control plane through its tunnel.
    ...(process.env.RINGWALL_CLUSTER_CNI === "flannel"
      ? ["controlPlane.nodeSelector.kubernetes\\.io/hostname=node1"]
      : []),
    ...more,
  ].join();
  const script = `helm() { command helm "$@" --set '${values}'; }\n${documentedBlock(block)}`;
  return run("bash", ["-euo", "pipefail", "-c", script]);
}

/** Sets the variables that the harness and the documented commands read. */
export function prepareEnvironment(directory: string): void {
  const [, repository, tag] = /^(.+):([^:/]+)$/.exec(process.env.RINGWALL_TEST_IMAGE ?? "") ?? [];
  if (tag === undefined) {
    throw new Error("set RINGWALL_TEST_IMAGE to REPOSITORY:TAG of an image of deploy/Dockerfile");
  }
  if (!process.env.KUBECONFIG) {
    throw new Error("set KUBECONFIG to a disposable cluster: the suite enforces all of its pods");
  }
  const bin = join(directory, "bin");
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, "ringwall"), `#!/bin/sh\nexec '${NODE}' '${MAIN}' "$@"\n`, {
    mode: 0o755,
  });
  Object.assign(process.env, {
    PATH: `${bin}:${process.env.PATH}:${dirname(provideHelm())}`,
    KUBECONFIG: process.env.KUBECONFIG.split(":")
      .map((file) => resolve(file))
      .join(":"),
    RINGWALL_TEST_DIR: directory,
    XDG_CONFIG_HOME: join(directory, "config"),
    RINGWALL_CONTEXT: join(directory, "config", "ringwall", "kubernetes", "admin"),
    CHART,
    IMAGE: repository,
    TAG: tag,
    NODE_NETWORKS: "10.200.0.0/24, fd00:200::/64",
  });
}

async function uninstall(): Promise<void> {
  await kubectl("delete", "namespace", "-l", TEST_LABEL);
  await run("helm", ["uninstall", "ringwall", "-n", "ringwall", "--ignore-not-found"]);
  await kubectl("delete", "namespace", "ringwall", "--ignore-not-found");
}
