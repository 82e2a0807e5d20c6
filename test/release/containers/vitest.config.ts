import { defineSuite } from "../../support/suite-config.ts";

// Runs the documented Compose commands. Needs a Docker engine. The image and its build cache stay.
export default defineSuite({
  include: ["test/release/containers/*.test.ts"],
  // All files use the same Compose project, subnet and image.
  fileParallelism: false,
  // Long enough for a first build of the image.
  testTimeout: 1_200_000,
  hookTimeout: 300_000,
  // The tests build on each other, so the first failure is the one that matters.
  bail: 1,
});
