import { AgentState, ContainerNoteKind, containerNotes, StatusReason } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { SessionStatus } from "./session-status.ts";

describe("SessionStatus", () => {
  it("keeps only a few short and printable names of a host's containers", () => {
    const status = new SessionStatus();
    const names = Array.from({ length: 100 }, () => "\n".repeat(1000));
    status.setContainerNotes(containerNotes(ContainerNoteKind.NOT_ADMITTED, names));
    expect(status.containerNotes).toMatchObject([
      { names: Array(5).fill("?".repeat(80)), count: 100 },
    ]);
  });

  it.each([AgentState.HELD, AgentState.UNKNOWN])(
    "says in state %i too that a guest is not enforced",
    (state) => {
      const status = new SessionStatus();
      status.setState(state, "its own reason");
      status.setCoverage({ cause: "no address", isEnforceable: false, gaps: [] });
      expect(status.state).toBe(state);
      expect(status.reasonFields).toMatchObject({
        reason: StatusReason.NOT_ENFORCED,
        cause: "no address; its own reason",
      });
    },
  );
});
