import { expect, test } from "vitest";
import { wouldStartDocker } from "./activation-guard.ts";

const shown = (socket: string, service: string, path = "/run/docker.sock") =>
  `Listen=${path} (Stream)\nId=docker.socket\nActiveState=${socket}\n\nId=docker.service\nActiveState=${service}\n`;

test.each([
  [shown("active", "inactive"), true],
  [shown("active", "deactivating"), true],
  [shown("active", "failed", "/var/run/docker.sock"), true],
  [shown("active", "activating"), false],
  [shown("active", "active"), false],
  [shown("inactive", "inactive"), false],
  [shown("active", "inactive", "/run/other.sock"), false],
])("only a listening socket without its service would start Docker (%#)", (output, expected) => {
  expect(wouldStartDocker(output, "/run/docker.sock")).toBe(expected);
});
