import { create } from "@bufbuild/protobuf";
import { GuestMarkSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { encodeTickets, MarkedTickets } from "./guest-mark.ts";

it("a mark lists exactly the tickets that were encoded, each with the time of its group", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(undefined, 0, 5), { maxLength: 300, size: "max" }),
      (times) => {
        const guests = [0, 5].map((time) => ({
          ackedUnixMs: BigInt(time),
          tickets: encodeTickets(times.flatMap((each, ticket) => (each === time ? ticket : []))),
        }));
        const tickets = new MarkedTickets(create(GuestMarkSchema, { guests }));
        const found = Array.from({ length: times.length + 1 }, (_, ticket) =>
          tickets.ackedUnixMs(ticket),
        );
        expect(found).toEqual([...times, undefined]);
      },
    ),
  );
});

it("a mark that is cut off lists no ticket", () => {
  const tickets = encodeTickets([1, 2, 1000]).slice(0, -1);
  const mark = create(GuestMarkSchema, { guests: [{ tickets }] });
  expect(new MarkedTickets(mark).ackedUnixMs(1)).toBeUndefined();
});
