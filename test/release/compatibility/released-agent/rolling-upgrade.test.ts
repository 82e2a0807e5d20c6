import { describeRollingUpgrade } from "./rolling-upgrade.ts";
import { unpackServices } from "./unpack-release.ts";

describeRollingUpgrade({
  name: "0ebe184",
  unpack: unpackServices,
  loadAgent(load) {
    const agent = load("agent/src/index.ts");
    return {
      release: { ...agent, AgentRuntime: agent.AgentHost },
      noKernel: load("agent/src/flows/guests/guest-flow-source.ts").NO_KERNEL,
    };
  },
});
