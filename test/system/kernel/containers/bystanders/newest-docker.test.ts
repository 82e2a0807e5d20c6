import { NEWEST_DOCKER } from "../../../../support/kernel/docker-engine.ts";
import { kernelSuite } from "../../kernel-suite.ts";
import { bystanderSteps } from "./steps.ts";

kernelSuite("bystanders on the newest Docker, with the containerd image store", () =>
  bystanderSteps({
    type: NEWEST_DOCKER,
    kind: "Docker",
    builders: { BuildKit: "docker buildx build", classic: "DOCKER_BUILDKIT=0 docker build" },
  }),
);
