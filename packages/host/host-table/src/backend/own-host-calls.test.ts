import { create } from "@bufbuild/protobuf";
import { OutboundRouteSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { MAX_FORMER_PORTS, OwnHostCalls } from "./own-host-calls.ts";

const [GUEST, HOST, VIRTUAL] = ["10.2.0.2", "10.1.0.1", "198.18.0.1"];

const routeTo = (port: number) =>
  create(OutboundRouteSchema, {
    outbound: `service-${port}`,
    virtualAddressV4: VIRTUAL,
    splits: [{ key: "all", weight: 1, endpoints: [`tcp/${HOST}:8080@${port}`] }],
  });

it("remembers the ports of current routes, and a bounded number of former ones", () => {
  const calls = new OwnHostCalls();
  const last = MAX_FORMER_PORTS + 3;
  for (let port = 2; port <= last; port += 1)
    calls.follow(new Map([[`${GUEST}/32`, [routeTo(1), routeTo(port)]]]), [HOST]);
  const call = { protocol: 6, caller: GUEST, dialled: VIRTUAL, callee: HOST, port: 8080 };
  const found = [1, 2, 3, last].map((dialledPort) => calls.portOf({ ...call, dialledPort }));
  expect(found).toEqual([8080, undefined, 8080, 8080]);
});
