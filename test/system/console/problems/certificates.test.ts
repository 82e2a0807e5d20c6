import { readRoot, writeKeys } from "@ringwall/keys";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { Places } from "./places.ts";

const DAY_MS = 86_400_000;
const CERTIFICATE_MS = 825 * DAY_MS;

describe.skipIf(NO_BROWSER !== "")("the problems of certificates", () => {
  chained();

  let places: Places;

  beforeAll(async () => {
    places = await Places.start();
  });

  afterAll(() => places?.[Symbol.asyncDispose]());

  async function writeCertificate(leftMs: number): Promise<void> {
    const { nats } = places.plane;
    const root = await readRoot(nats.keysOf(""));
    if (root === undefined) throw new Error("the test keys have no root");
    const nowMs = Date.now() - CERTIFICATE_MS + leftMs;
    await writeKeys(nats.keysOf(""), root, { url: nats.url, nowMs });
  }

  function reloadNats(): void {
    const { pid } = places.plane.nats;
    if (pid === undefined) throw new Error("NATS does not run");
    process.kill(pid, "SIGHUP");
  }

  it("a server certificate that expires soon", async () => {
    await writeCertificate(10.5 * DAY_MS);
    // The services read the certificate once a minute, and when they reconnect.
    await places.plane.nats.restart();
    await places.expectProblem("expiring", "10 days left");
  });

  it("that certificate once it has expired", async () => {
    await writeCertificate(-DAY_MS / 2);
    // After a restart the sender could not connect. Its open connection outlives the certificate.
    reloadNats();
    await places.expectProblem("expired", "expired 2", {
      except: { check: "it cannot connect, and exits with 4" },
    });
  });

  it("none after the renewal", async () => {
    const { plane } = places;
    await plane.must(["keys", "rotate", "tls", plane.nats.keysOf("")]);
    await plane.nats.restart();
    await places.expectHealthy();
    expect((await plane.ringwall(["doctor"])).stdout).toContain("✓ server certificate");
  });
});
