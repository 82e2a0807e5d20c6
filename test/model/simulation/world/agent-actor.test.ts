import { describe, expect, it, vi } from "vitest";
import { nowMs } from "../host/now.ts";
import type { EstateFile } from "../schedule/estate.ts";
import { World } from "./world.ts";

// Replace files, processes, timers and sockets, so that the agent's code runs against simulated hosts.
vi.mock("node:fs/promises", () => import("../host/files.ts"));
vi.mock("node:child_process", () => import("../host/programs.ts"));
vi.mock("node:timers/promises", () => import("../host/timers.ts"));
vi.mock("@ringwall/netlink", () => import("../host/netlink.ts"));

describe("a simulated agent", () => {
  it("loads no rules after it has crashed and another process has taken over its host", async () => {
    // By the real clock, the agent would yield between two steps, and virtual time would run on.
    vi.spyOn(performance, "now").mockImplementation(nowMs);
    const world = new World(1, { instances: 1, hurried: false, moves: [] });
    const { host, actor } = world.member("web-1");
    // Stop the other agents. Their activity would let the dead agent's pending work run early and
    // hide the bug.
    for (const other of world.members.values()) {
      if (other.actor !== actor) other.actor.crash();
    }
    const loads: unknown[] = [];
    vi.spyOn(world.checker, "loaded").mockImplementation(() => loads.push(host.kernel.body));
    const change = async (protocol: string) => {
      const { length } = loads;
      world.commit(0, [webLetsIn(protocol)]);
      await until(world, () => loads.length > length);
      await world.run(5000);
      return host.kernel.body;
    };
    const first = await change("tcp");
    const second = await change("udp");

    // The policy returns to a body that the agent has already validated, and the agent crashes on
    // receiving it.
    let isOnItsWay = false;
    vi.spyOn(world.checker.openings, "pushed").mockImplementation((_, body) => {
      isOnItsWay ||= body === first;
    });
    world.bus.onStep(({ name }, kind) => {
      if (isOnItsWay && actor.life === 1 && name === actor.name && kind === "delivery") {
        actor.crash();
        world.bus.after(1, () => {
          actor.start();
          actor.disconnect();
        });
      }
    });
    loads.length = 0;
    world.commit(0, [webLetsIn("tcp")]);
    await until(world, () => actor.life === 2);
    await world.run(5000);
    // The new process reloads its stored policy once, in four transactions.
    expect(loads).toEqual(Array(4).fill(second));
  });
});

function webLetsIn(protocol: string): EstateFile {
  const rule = `  - name: r0\n    peers:\n      - cidr: "10.200.0.0/16"\n    entries:\n      - protocol: ${protocol}\n        ports: ["443"]\n`;
  const text = `kind: Ruleset\nname: web\nscope:\n  role: [web]\nrules:\n${rule}`;
  return { layer: "core", path: "policy/ruleset/web/ruleset.yaml", text };
}

async function until(world: World, holds: () => boolean): Promise<void> {
  const limitMs = world.bus.nowMs + 60_000;
  while (!holds()) {
    if (world.bus.nowMs > limitMs) throw new Error("nothing within a minute of virtual time");
    await world.run(100);
  }
}
