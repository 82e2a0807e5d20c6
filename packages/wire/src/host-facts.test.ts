import { expect, it } from "vitest";
import { readHostFacts, withoutListFacts } from "./host-facts.ts";

it("tells an empty list from one that was not reported", () => {
  expect(readHostFacts({ always_accept: "", always_send: "udp/53,vrrp" })).toMatchObject({
    alwaysAccept: [],
    alwaysSend: ["udp/53", "vrrp"],
    alwaysSendAgent: undefined,
  });
});

it("reads an unknown value as no capability", () => {
  const unknown = { quarantine: "yes", guests: "cni", guests_serve: "1", close_unknown: "" };
  expect(readHostFacts(unknown)).toEqual(readHostFacts(undefined));
});

it("keeps every fact that decides something when the lists are too long", () => {
  const words = {
    backend: "file",
    example: "yes",
    quarantine: "isolates",
    guests: "nri",
    guests_serve: "yes",
    close_unknown: "always",
    containers: "ready",
  };
  const kept = withoutListFacts({ ...words, always_accept: "tcp/22,".repeat(100) });
  expect(kept).toEqual(words);
  expect(withoutListFacts({ backend: "x".repeat(9000) }).backend).toHaveLength(32);
});
