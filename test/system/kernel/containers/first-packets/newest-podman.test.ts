import { NEWEST_PODMAN } from "../../../../support/kernel/podman-engine.ts";
import { kernelSuite } from "../../kernel-suite.ts";
import { firstPacketSteps } from "./steps.ts";

kernelSuite("new containers and builds on the newest Podman", () =>
  firstPacketSteps({
    engine: NEWEST_PODMAN,
    builder: "podman build --ulimit nofile=1024:1024 --ulimit nproc=1024:1024",
    jobs: 20,
  }),
);
