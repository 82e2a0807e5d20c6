import { NEWEST_PODMAN } from "../../../../support/kernel/podman-engine.ts";
import { kernelSuite } from "../../kernel-suite.ts";
import { bystanderSteps } from "./steps.ts";

kernelSuite("bystanders on the newest Podman", () =>
  bystanderSteps({
    type: NEWEST_PODMAN,
    kind: "Podman",
    builders: { Buildah: "podman build --ulimit nofile=1024:1024 --ulimit nproc=1024:1024" },
  }),
);
