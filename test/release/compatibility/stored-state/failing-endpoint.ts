import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { keysIn } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import type { Release } from "./release.ts";

const ID = "replica-1";

/** An invalid check always fails, and sends no packet. */
const ANNOTATIONS = { "endpoint.aether.io/port": "5432", "endpoint.ringwall.io/check": "invalid" };

/**
 * Runs a release's agent for an endpoint whose health check fails. It is not in the fleet of `dev`,
 * because the registrar stores no check for a workload that another source declares.
 */
export async function startFailingEndpoint(
  checkout: string,
  stateDir: string,
  release: Release,
): Promise<AsyncDisposable> {
  const keys = join(stateDir, "keys", "agents");
  const { publicKey } = keysIn(keys, "agents")().key;
  await release.read("workload", "admit", ID, "--namespace", "shop", "--key", publicKey);
  const annotations = join(stateDir, "annotations.json");
  await writeFile(annotations, JSON.stringify(ANNOTATIONS));
  const args = [
    join(checkout, "services", "agent", "src", "main.ts"),
    ...["--workload", ID, "--state-dir", join(stateDir, ID), "--backend", "file", "--keys", keys],
    ...["--addresses", "192.0.2.22", "--services", "shop/replica", "--annotations", annotations],
  ];
  const agent = spawn(process.execPath, args, { env: cleanEnvironment(), stdio: "inherit" });
  const closed = once(agent, "close");
  await using stack = new AsyncDisposableStack();
  stack.defer(async () => {
    agent.kill();
    await closed;
  });
  const list = () => release.read<{ endpoints: { health: string }[] }>("get", "endpoints");
  await eventually("the check fails", list, ({ endpoints }) =>
    endpoints.some(({ health }) => health === "failing"),
  );
  return stack.move();
}
