import { listInstances } from "@ringwall/bus/client";
import { SERVICE_NAMES } from "@ringwall/keys";
import { expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

it("each instance names its peers, so that the CLI's check of releases misses no standby", async () => {
  await using plane = await ControlPlane.start({ instances: 2 });
  const readPeers = async () => {
    const all = await listInstances(plane.bus, SERVICE_NAMES);
    return all.map(({ service, instance, peers }) => `${service} ${instance}: ${peers}`).sort();
  };
  const [one, two] = ["control-plane-1-1", "control-plane-2-1"];
  const wanted = SERVICE_NAMES.flatMap((name) => [
    `${name} ${one}: ${two}`,
    `${name} ${two}: ${one}`,
  ]);
  await expect.poll(readPeers, { timeout: 60_000 }).toEqual(wanted.sort());
}, 180_000);
