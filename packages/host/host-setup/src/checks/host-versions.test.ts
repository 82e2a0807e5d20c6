import { describe, expect, it } from "vitest";
import { ok } from "./check.ts";
import { versionCheck } from "./host-versions.ts";

describe("versionCheck", () => {
  it.each([
    ["kernel", "5.10.0-28-amd64"],
    ["kernel", "6.1.0"],
    ["nft", "nftables v1.0.0 (Fearless Fosdick #2)"],
    ["nft", "nftables v1.1.3 (Commodore Bullmoose #4)"],
    ["systemd", "systemd 244 (244.3-1)"],
    ["systemd", "systemd 252 (252.39-1~deb12u2)"],
  ] as const)("accepts %s: %s", (component, reported) => {
    expect(versionCheck(component, reported)).toEqual(ok(component, reported));
  });

  it.each([
    ["kernel", "5.4.0-216-generic", "Linux 5.10 or newer"],
    ["kernel", "4.18.0-553.el8_10.x86_64", "Linux 5.10 or newer"],
    ["nft", "nftables v0.9.8 (E.D.S.)", "nftables 1.0.0 or newer"],
    ["systemd", "systemd 239 (239-82.el8)", "systemd 244 or newer"],
  ] as const)("rejects %s: %s", (component, reported, advice) => {
    expect(versionCheck(component, reported)).toMatchObject({
      verdict: "fail",
      todo: expect.stringContaining(advice),
    });
  });

  it("warns about output without a version number", () => {
    expect(versionCheck("nft", "nftables").verdict).toBe("warn");
  });
});
