import { defineSuite } from "../../support/suite-config.ts";

export default defineSuite({
  include: ["test/system/qemu/*.test.ts"],
  testTimeout: 600_000,
  hookTimeout: 600_000,
});
