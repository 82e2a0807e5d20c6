import { NEWEST_DOCKER } from "../../../../support/kernel/docker-engine.ts";
import { kernelSuite } from "../../kernel-suite.ts";
import { firstPacketSteps } from "./steps.ts";

kernelSuite("new containers and builds on the newest Docker", () =>
  firstPacketSteps({ engine: NEWEST_DOCKER, builder: "docker buildx build", jobs: 20 }),
);
