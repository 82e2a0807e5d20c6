import { PodmanEngine } from "../../../support/kernel/podman-engine.ts";
import { kernelSuite } from "../kernel-suite.ts";
import { stackSteps } from "./stack-steps.ts";

kernelSuite("an unchanged Compose stack on two Podman hosts", () =>
  stackSteps("Podman", PodmanEngine),
);
