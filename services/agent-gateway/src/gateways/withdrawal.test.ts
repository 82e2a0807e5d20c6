import { AgentState } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { synced } from "../testing/scenes.ts";

describe("a gateway that cannot read its streams", () => {
  it("ends its sessions, and sends no pulse or beacon until it can read them again", () => {
    const bench = synced();
    const { hello } = bench.names.agent("*", "*");
    const beacons = () =>
      bench.all("publish").filter(({ subject }) => subject === bench.names.gatewaySession);
    bench.effects = [];
    bench.streamsProblem = "no leader";
    bench.wait(500);
    expect(bench.last("web-1", "directive").body.value).toMatchObject({
      reason: "this gateway cannot read the streams",
    });
    expect(bench.state()).toBe(AgentState.OFFLINE);
    expect(bench.hears(hello, "group")).toBe(false);

    bench.effects = [];
    bench.wait(25_000);
    expect([...bench.downs(), ...beacons()]).toEqual([]);

    bench.streamsProblem = "";
    bench.wait(2000);
    expect(bench.hears(hello, "group")).toBe(true);
    expect(beacons()).not.toEqual([]);
  });
});
