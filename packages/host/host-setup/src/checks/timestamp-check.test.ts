import { create } from "@bufbuild/protobuf";
import { OutboundRouteSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findDialledTwice, findSharedEndpoint } from "./timestamp-check.ts";

const route = (outbound: string, ...endpoints: string[]) =>
  create(OutboundRouteSchema, { outbound, virtualAddressV4: "240.0.0.1", splits: [{ endpoints }] });

it("only a TCP socket that two routes lead to is shared", () => {
  const api = route("a/api", "tcp/10.0.0.1:80@80", "tcp/10.0.0.1:80@8080", "udp/10.0.0.1:53@53");
  const other = route("a/db", "tcp/10.0.0.1:81@80", "udp/10.0.0.1:53@53");
  expect(findSharedEndpoint([api, other])).toBeUndefined();
  expect(findSharedEndpoint([api, route("a/v2", "tcp/10.0.0.1:80@443")])).toBe(
    "a/api and a/v2 both lead to 10.0.0.1:80",
  );
});

it("a direct call counts only if it has both ends in common with a routed one", () => {
  const ends = { protocol: 6, caller: "10.0.0.9", callee: "10.0.0.1", port: 80, dialledPort: 80 };
  const find = (other: object) =>
    findDialledTwice(
      [route("a/api")],
      [
        { ...ends, dialled: "10.0.0.1", ...other },
        { ...ends, dialled: "240.0.0.1" },
      ],
    );
  expect(find({})).toBe("this host calls a/api also at 10.0.0.1");
  for (const other of [{ port: 22 }, { caller: "10.0.0.8" }, { dialled: "240.0.0.1" }])
    expect(find(other)).toBeUndefined();
});
