/** Starts the reason that people read for a write that lacks room. Programs read `ApiError.isStoreFull`. */
export const STORE_FULL = "the store is full";
