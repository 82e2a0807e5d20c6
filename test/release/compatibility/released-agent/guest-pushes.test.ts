import { rm } from "node:fs/promises";
import { bodyDigest } from "@ringwall/rendered";
import { AgentState } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { GuestScene } from "../../../../services/agent-gateway/src/testing/guest-scene.ts";
import { body } from "../../../../services/agent-gateway/src/testing/records.ts";
import { SceneAgent } from "../../../../services/agent-gateway/src/testing/scene-agent.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const GUESTS = ["pod-0", "pod-1"];

it("the agent of 0ebe184, which knows no steps, gets its guests' new peers as heads", async () => {
  const root = await unpackRelease("0ebe184");
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const released = loadReleased(root, "agent/src/index.ts");
  const scene = new GuestScene();
  for (const [at, id] of GUESTS.entries()) scene.admit(id, { addresses: `10.244.0.${at + 2}` });
  const release = { ...released, AgentRuntime: released.AgentHost };
  const agent = await SceneAgent.connect(scene, { release });

  for (const peer of ["10.0.1.1", "10.0.1.2", "10.0.1.3"]) {
    const policy = body("10.0.0.1", "10.0.0.2", peer);
    scene.register("peer");
    scene.render(policy, GUESTS);
    await agent.exchange();
    for (const id of GUESTS) {
      expect(agent.guests.get(id)?.body.digest).toBe(bodyDigest(policy));
      expect(scene.bench.state(id)).toBe(AgentState.SYNCED);
    }
  }
  expect(scene.pushes().flatMap(({ steps }) => steps)).toEqual([]);
});
