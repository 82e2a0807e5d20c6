import { readFile } from "node:fs/promises";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { messageOf, systemCode, unwrap } from "@ringwall/basics";
import { decodeJournal, JournalFile } from "@ringwall/files";
import { deniedPeers } from "@ringwall/host-table";
import {
  type GuestRecord,
  type GuestState,
  isEnforced,
  staleGuestReason,
} from "../guests/guest-record.ts";
import { decodeHeadsFile, encodeHeadsFile, restoreHead } from "./guest-heads-file.ts";

/** The file may grow by this much, or by its initial size if that is more. */
const MAX_GROWTH_BYTES = 1024 * 1024;

type Guests = GuestState["guests"];

/**
 * Records, outside the guests' directory, which policy was last stored for each enforced guest. A
 * journal that was cut short or replaced by an older copy looks whole, and only this file shows that.
 *
 * It is never ahead of the directory, even after a power cut. It is synced when a guest enters or leaves
 * enforcement and when a quarantine changes. Other changes survive a kill, but cost no sync. So a journal that
 * has lost such a change just before a power cut goes unnoticed, as does an older copy of the whole state.
 */
export class GuestWatermark {
  readonly #host: string;
  readonly #path: string;
  #guests: Guests = new Map();
  /** Undefined until this process has written the file. */
  #file: { readonly journal: JournalFile; readonly maxBytes: number } | undefined;
  /** True if the file may not hold `#guests`. */
  #isUnknown = false;

  constructor(host: string, path: string) {
    this.#host = host;
    this.#path = path;
  }

  /** Returns the recorded guests, each with a stand-in. Damage is added to `faults`. */
  async load(faults: string[]): Promise<Guests> {
    try {
      this.#guests = replay(this.#host, await readFile(this.#path));
    } catch (thrown) {
      this.#isUnknown = systemCode(thrown) !== "ENOENT";
      if (this.#isUnknown) faults.push(`${this.#path} is ignored: ${messageOf(thrown)}`);
    }
    return this.#guests;
  }

  /** Drops the guests that `state` lacks or has an older policy for. Call it before storing `state`. */
  lowerTo(state: GuestState): Promise<void> {
    const kept = [...this.#guests].filter(([id, guest]) => reaches(state.guests.get(id), guest));
    return this.#write(new Map(kept));
  }

  /** Records the enforced guests of `state`, which must be stored durably. */
  raiseTo(state: GuestState): Promise<void> {
    return this.#write(new Map([...state.guests].filter(([, guest]) => isEnforced(guest))));
  }

  async #write(guests: Guests): Promise<void> {
    const before = this.#guests;
    const gone = [...before.keys()].filter((id) => !guests.has(id));
    const changed = [...guests].filter(([id, guest]) => !reaches(before.get(id), guest));
    if (gone.length + changed.length > 0 || this.#isUnknown) {
      const sync =
        gone.length > 0 || changed.some(([id, guest]) => changesProtection(before.get(id), guest));
      const mayAppend = !this.#isUnknown;
      this.#isUnknown = true;
      const record = encode(this.#host, new Map(changed), gone);
      if (!(mayAppend && (await this.#append(record, sync)))) await this.#create(guests);
      this.#isUnknown = false;
    }
    this.#guests = guests;
  }

  /** Returns false if that takes a new file. */
  async #append(record: Uint8Array, sync: boolean): Promise<boolean> {
    const file = this.#file;
    if (file === undefined || file.journal.size + record.length > file.maxBytes) return false;
    return file.journal.append(record, { sync }).then(
      () => true,
      () => false,
    );
  }

  async #create(guests: Guests): Promise<void> {
    const journal = await JournalFile.create(this.#path, [encode(this.#host, guests, [])]);
    this.#file = { journal, maxBytes: journal.size + Math.max(journal.size, MAX_GROWTH_BYTES) };
  }
}

/** Returns the guests of a watermark whose policies `latest` has lost. */
export function findLostGuests(watermark: Guests, latest: GuestState | undefined): GuestRecord[] {
  return [...watermark.values()].filter(
    (guest) => !reaches(latest?.guests.get(guest.workload), guest),
  );
}

/** True if `guest` has the policy of `floor`, or a later one. */
export function reaches(guest: GuestRecord | undefined, floor: GuestRecord): boolean {
  return guest === floor || (guest !== undefined && staleGuestReason(floor, guest) === undefined);
}

/** True if a guest has entered enforcement, or if its quarantines have changed. */
function changesProtection(before: GuestRecord | undefined, after: GuestRecord): boolean {
  const quarantinesOf = ({ body }: GuestRecord) =>
    deniedPeers(body.policy)
      .map(({ name }) => name)
      .join();
  return before?.instance !== after.instance || quarantinesOf(before) !== quarantinesOf(after);
}

/** Encodes a file of heads and then the id of each dropped guest, each after its length as a varint. */
function encode(host: string, guests: Guests, gone: readonly string[]): Uint8Array {
  const writer = new BinaryWriter().bytes(encodeHeadsFile(host, { guests, networks: [] }));
  for (const workload of gone) writer.string(workload);
  return writer.finish();
}

function replay(host: string, bytes: Buffer): Guests {
  const content = unwrap(decodeJournal(bytes));
  const guests = new Map<string, GuestRecord>();
  for (const record of content.records) {
    const reader = new BinaryReader(record);
    const stored = unwrap(decodeHeadsFile(reader.bytes()));
    if (stored.host !== host) throw new Error(`it belongs to workload "${stored.host}"`);
    for (const head of stored.heads) guests.set(head.workload, restoreHead(head, undefined));
    while (reader.pos < reader.len) guests.delete(reader.string());
  }
  return guests;
}
