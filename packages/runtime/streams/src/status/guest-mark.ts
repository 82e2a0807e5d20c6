import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { firstIndex } from "@ringwall/basics";
import type { GuestMark, Inputs, StatusPage } from "@ringwall/wire";

/** The tickets from `first` to just before `end`. */
interface TicketRange {
  readonly first: number;
  readonly end: number;
  readonly ackedUnixMs: number;
}

/** Encodes ascending tickets for `MarkedGuests.tickets`. */
export function encodeTickets(tickets: readonly number[]): Uint8Array<ArrayBuffer> {
  const writer = new BinaryWriter();
  let [start, end] = [0, 0];
  for (const [at, ticket] of tickets.entries()) {
    if (tickets[at + 1] === ticket + 1) continue;
    const length = at + 1 - start;
    writer.uint32(ticket + 1 - length - end).uint32(length);
    [start, end] = [at + 1, ticket + 1];
  }
  return writer.finish();
}

/** The tickets that a mark lists. A mark that cannot be decoded lists none. */
export class MarkedTickets {
  readonly #ranges: readonly TicketRange[];

  constructor(mark: GuestMark) {
    this.#ranges = decodeRanges(mark).sort((a, b) => a.first - b.first);
  }

  /** Returns when a ticket's guest was acknowledged, 0 if unknown, or undefined if it is not listed. */
  ackedUnixMs(ticket: number): number | undefined {
    const range = this.#ranges[firstIndex(this.#ranges, ({ first }) => first > ticket) - 1];
    return range !== undefined && ticket < range.end ? range.ackedUnixMs : undefined;
  }
}

function decodeRanges({ guests }: GuestMark): TicketRange[] {
  const ranges: TicketRange[] = [];
  try {
    for (const { tickets, ackedUnixMs } of guests) {
      const reader = new BinaryReader(tickets);
      for (let end = 0; reader.pos < reader.len;) {
        const first = end + reader.uint32();
        end = first + reader.uint32();
        ranges.push({ first, end, ackedUnixMs: Number(ackedUnixMs) });
      }
    }
    return ranges;
  } catch {
    return [];
  }
}

/** Returns the inputs of the policies and closings that a page of STATUS names, in its rows and in its marks. */
export function inputsOnPage({ workloads, marks }: StatusPage): Inputs[] {
  return [
    ...workloads.flatMap(({ inputs }) => inputs ?? []),
    ...workloads.flatMap(({ closingInputs }) => closingInputs ?? []),
    ...workloads.flatMap(({ guestMark }) => guestMark?.inputs ?? []),
    ...marks.flatMap(({ inputs }) => inputs),
  ];
}
