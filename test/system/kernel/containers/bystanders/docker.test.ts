import { DockerEngine } from "../../../../support/kernel/docker-engine.ts";
import { kernelSuite } from "../../kernel-suite.ts";
import { bystanderSteps } from "./steps.ts";

kernelSuite("bystanders on the machine's Docker", () =>
  bystanderSteps({
    type: DockerEngine,
    kind: "Docker",
    builders: { classic: "DOCKER_BUILDKIT=0 docker build" },
  }),
);
