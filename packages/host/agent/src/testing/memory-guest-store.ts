import { type GuestState, NO_GUESTS } from "../guests/guest-record.ts";
import { type GuestStore, restoreGuests, type StoredGuests } from "../store/guest-store.ts";

/** An in-memory guest store, for in-process hosts. */
export class MemoryGuestStore implements GuestStore {
  #state = NO_GUESTS;

  load(): Promise<StoredGuests> {
    return Promise.resolve(restoreGuests(this.#state));
  }

  save(state: GuestState): Promise<void> {
    this.#state = state;
    return Promise.resolve();
  }
}
