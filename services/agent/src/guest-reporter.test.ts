import type { Locality } from "@ringwall/agent";
import type { InventoryReport } from "@ringwall/wire";
import { expect, it, onTestFinished, vi } from "vitest";
import { GuestReporter } from "./guest-reporter.ts";

function startReporter() {
  const reports: InventoryReport[] = [];
  const searches: ((found: ReadonlyMap<string, Locality>) => void)[] = [];
  const reporter = new GuestReporter(
    (_, report) => reports.push(report),
    () => new Promise((resolve) => searches.push(resolve)),
  );
  onTestFinished(() => reporter.stop());
  const answer = async (found: Record<string, Locality>) => {
    await vi.waitFor(() => expect(searches).toHaveLength(1));
    searches.pop()?.(new Map(Object.entries(found)));
    await Promise.resolve();
  };
  return { reporter, reports, answer };
}

it("reports a listed address only together with its locality", async () => {
  const { reporter, reports, answer } = startReporter();
  const addresses = ["172.18.0.2", "fd00::2"];
  reporter.set({ workload: "web", addresses });
  expect(reports).toEqual([]);
  await answer({ "172.18.0.2": "local", "fd00::2": "visible" });
  expect(reports).toMatchObject([{ addresses, localAddresses: ["172.18.0.2"] }]);
  reporter.recheck();
  await answer({ "172.18.0.2": "local", "fd00::2": "visible" });
  expect(reports).toHaveLength(1);
  reporter.recheck();
  await answer({ "172.18.0.2": "undecided", "fd00::2": "visible" });
  expect(reports[1]).toMatchObject({ localAddresses: [], undecidedAddresses: ["172.18.0.2"] });
});

it("does not report the address of a guest that stopped during the search", async () => {
  const { reporter, reports, answer } = startReporter();
  reporter.set({ workload: "web", addresses: ["172.18.0.2"] });
  await Promise.resolve();
  reporter.set({ workload: "web", addresses: [] });
  await answer({ "172.18.0.2": "local" });
  expect(reports).toMatchObject([{ addresses: [] }]);
});

it("reports a container at once, as its engine describes it", () => {
  const { reporter, reports } = startReporter();
  const container = {
    $typeName: "ringwall.v1.ContainerName",
    project: "shop",
    service: "",
  } as const;
  const placement = { addresses: ["172.18.0.2"], localAddresses: ["172.18.0.2"], container };
  reporter.set({ workload: "shop_hv-1", ...placement });
  expect(reports).toMatchObject([placement]);
});
