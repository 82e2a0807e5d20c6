import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Check } from "./check.ts";
import { guestSourceChecks } from "./guest-source-checks.ts";

const lines = (checks: readonly Check[]) =>
  checks.map(({ verdict, subject, found }) => `${verdict} ${subject}: ${found}`);

it("doctor checks the guests file and the NRI socket that the agent is set to use", async () => {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-doctor-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [file, socket] = [join(directory, "guests.yaml"), join(directory, "nri.sock")];
  const check = (RINGWALL_GUESTS: string, RINGWALL_PODS: string) =>
    lines(guestSourceChecks({ RINGWALL_GUESTS, RINGWALL_PODS, RINGWALL_NRI_SOCKET: socket }));
  expect(check("", "")).toEqual([]);
  await writeFile(file, "db: 10.0.0.2");
  expect(check(file, "off")).toEqual([`ok guests file: ${file} lists 1 guest`]);
  await writeFile(file, "db: nowhere");
  expect(check(file, "off")).toEqual([
    `fail guests file: ${file}: db: "nowhere" is not an IP address`,
  ]);
  expect(check("", "nri")).toEqual([`fail pod addresses: no NRI socket at ${socket}`]);
  expect(check("", "auto")).toEqual(check("", "nri"));
});
