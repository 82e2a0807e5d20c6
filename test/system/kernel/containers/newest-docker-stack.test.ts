import { NEWEST_DOCKER } from "../../../support/kernel/docker-engine.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { stackSteps } from "./stack-steps.ts";

kernelSuite("an unchanged Compose stack on two hosts with the newest Docker", () =>
  stackSteps("Docker", NEWEST_DOCKER),
);
