import { AgentState, StatusReason } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { SessionStatus } from "./session-status.ts";

describe("SessionStatus", () => {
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
