import { NEWEST_PODMAN } from "../../../support/kernel/podman-engine.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { stackSteps } from "./stack-steps.ts";

kernelSuite("an unchanged Compose stack on two hosts with the newest Podman", () =>
  stackSteps("Podman", NEWEST_PODMAN),
);
