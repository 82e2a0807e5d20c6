import { DockerEngine } from "../../../../support/kernel/docker-engine.ts";
import { kernelSuite } from "../../kernel-suite.ts";
import { firstPacketSteps } from "./steps.ts";

kernelSuite("new containers and builds on Docker", () =>
  firstPacketSteps({
    engine: DockerEngine,
    builder: "DOCKER_BUILDKIT=0 docker build",
    jobs: 100,
  }),
);
