/** Checks that the flows of a host with guests outlast an upgrade of its agent. */
import { eventually } from "@ringwall/testkit";
import type { Namespace } from "../lab/namespace.ts";
import type { ControlPlane } from "../plane/control-plane.ts";

const DEADLINE_MS = 120_000;

/** Identifies the host's flow tables. One that is recreated gets a new name, and the flow data gets a gap. */
export async function flowTables(host: Namespace): Promise<string[]> {
  return (await host.nft("list", "chains")).match(/since_\w+/g)?.sort() ?? [];
}

/** Waits until all three flow tables are recording, and identifies them. */
export function awaitRecording(host: Namespace): Promise<string[]> {
  const isRecording = (names: string[]) =>
    names.filter((name) => Number(name.split("_")[2]) + 1 < Date.now() / 1000).length === 3;
  return eventually("all flows are recorded", () => flowTables(host), isRecording, DEADLINE_MS);
}

/** Waits until `ringwall flows` lists exactly these `DESTINATION CONNECTIONS` rows for a TCP port. */
export async function expectFlows(
  plane: ControlPlane,
  args: readonly string[],
  port: number,
  wanted: readonly string[],
): Promise<void> {
  const list = async () => {
    const { flows }: { flows: Record<string, unknown>[] } = JSON.parse(
      await plane.must(["flows", ...args, "--json"]),
    );
    const rows = flows.filter(({ target }) => target === `${port}/tcp`);
    return rows.map(({ to, connections }) => `${to} ${connections}`).sort();
  };
  await eventually(`flows to ${wanted}`, list, (got) => `${got}` === `${wanted}`, DEADLINE_MS);
}
