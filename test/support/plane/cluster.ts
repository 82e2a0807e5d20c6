import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClusterServer } from "@ringwall/testkit";

/** A fake Kubernetes API server for a test control plane. */
export interface Cluster extends AsyncDisposable {
  readonly server: ClusterServer;
  /** Environment variables that point a registrar at the cluster. */
  readonly environment: Readonly<Record<string, string>>;
}

/** Starts an empty cluster. */
export async function startCluster(): Promise<Cluster> {
  const server = new ClusterServer();
  const directory = await mkdtemp(join(tmpdir(), "ringwall-cluster-"));
  const kubeconfig = join(directory, "config");
  await writeFile(kubeconfig, JSON.stringify(await server.start()));
  return {
    server,
    environment: { RINGWALL_KUBERNETES: "on", KUBECONFIG: kubeconfig },
    async [Symbol.asyncDispose]() {
      await server.stop();
      await rm(directory, { recursive: true });
    },
  };
}
