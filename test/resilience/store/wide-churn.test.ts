import { eventually, startNats } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { Fleet } from "../../support/chaos/fleet.ts";
import { Witness } from "../../support/chaos/witness.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { admits, crowd, newAddress, workload } from "./wide-rules.ts";

/** Their peer set has 130 KB, so 32 copies fill the store. */
const PODS = crowd(8_000);
const MOVES = Array.from({ length: 100 }, (_, n) => newAddress(n));

it("a store that pod churn has filled recovers, and then outlasts more churn than it holds", async () => {
  const nats = await startNats({ jetstream: "max_file_store: 4MB" });
  onTestFinished(() => nats.stop());
  const environment = { RINGWALL_REST_MS: "0" };
  const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES, environment });
  onTestFinished(() => plane.close());
  const { operator } = plane;
  await operator.commit([admits("dns", "pod")], "DNS admits every pod");
  await operator.reportAll([...PODS, workload("dns", "dns")]);
  const addresses = [...PODS.flatMap((pod) => pod.addresses), ...MOVES];
  const witness = new Witness({ ever: new Set(addresses.map((address) => `${address}/32`)) });
  const fleet = await Fleet.start({ url: nats.url, connections: 1, workloads: ["dns"], witness });
  onTestFinished(() => fleet.stop());

  const move = (address: string) => operator.report(workload("moving", "pod", address));
  const isAdmitted = (address: string) =>
    witness.current("dns")?.policy.inboundRules[0]?.peerCidrs.includes(`${address}/32`) === true;
  const isFull = async () => /rejects writes/.test(String(await plane.problems()));

  // The default size of CONTENT is far above this store's, so nothing is collected.
  const moves = [...MOVES];
  let last = "";
  let reported: Promise<void>;
  do {
    last = moves.shift() ?? "";
    // The store may refuse the report itself, which is then repeated until there is room.
    reported = move(last);
    await eventually(
      "a delivery or a full store",
      async () => isAdmitted(last) || isFull(),
      Boolean,
      60_000,
    );
  } while (isAdmitted(last));
  expect(moves.length).toBeGreaterThan(64);

  await plane.stop(["version-keeper"]);
  await plane.add("version-keeper", ["--content-bytes", "1000000", "--checkpoint-look-ms", "200"]);
  await eventually("the change that was waiting", () => isAdmitted(last), Boolean, 60_000);
  await reported;
  for (const address of moves) {
    await move(address);
    await eventually(`DNS admits ${address}`, () => isAdmitted(address), Boolean, 60_000);
  }
  await plane.ready();
  const history = await plane.must(["history", "dns", "--limit", "40"]);
  expect(history).toContain(MOVES.at(-1));
  expect(history).toContain("content no longer kept");
}, 300_000);
