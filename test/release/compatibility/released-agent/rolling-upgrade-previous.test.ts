import { MemoryBackend } from "@ringwall/agent/testing";
import { describeRollingUpgrade } from "./rolling-upgrade.ts";
import { PREVIOUS_RELEASE, unpackRelease } from "./unpack-release.ts";

describeRollingUpgrade({
  name: "the previous release",
  unpack: () => unpackRelease(PREVIOUS_RELEASE),
  loadAgent: (load) => ({
    release: { ...load("agent/src/index.ts"), MemoryBackend },
    noKernel: load("flow-recorder/src/guests/guest-flow-source.ts").NO_KERNEL,
  }),
});
