import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { stackSteps } from "./stack-steps.ts";

kernelSuite("an unchanged Compose stack on two Docker hosts", () =>
  stackSteps("Docker", DockerEngine),
);
