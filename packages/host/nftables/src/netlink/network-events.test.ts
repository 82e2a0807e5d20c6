import { platform } from "node:os";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { followNetwork, type NetworkRelay } from "./network-events.ts";
import { typeOf } from "./relay-messages.ts";

/** RTM_GETLINK, RTM_GETADDR and RTM_GETROUTE. */
const READING_TYPES = [18, 22, 26];

/** Starts a relay that subscribes to nothing, which needs no privilege. */
async function start(): Promise<NetworkRelay> {
  const relay = followNetwork([], [], () => undefined);
  if (!(await relay?.isSupported) || relay === undefined) throw new Error("the relay cannot run");
  onTestFinished(() => void relay.child.kill("SIGKILL"));
  return relay;
}

describe.runIf(platform() === "linux")("the network relay", () => {
  it("catches up with a type of message that SELinux knows", async () => {
    const relay = await start();
    const write = vi.spyOn(relay.child.stdin, "write");
    expect(await relay.catchUp()).toBe(true);
    expect(READING_TYPES).toContain(typeOf(write.mock.calls[0]?.[0]));
  });

  it("is not killed because its own agent was stalled", async () => {
    const relay = await start();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const hasAnswered = relay.catchUp();
    const now = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 10_000);
    // After a stall, Node runs the timers before it reads the answer.
    vi.advanceTimersToNextTimer();
    now.mockRestore();
    expect([await hasAnswered, relay.child.killed]).toEqual([true, false]);
  });
});
