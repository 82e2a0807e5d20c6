import { OperatorError } from "@ringwall/basics";
import { BusError } from "@ringwall/bus/client";
import { KeysError } from "@ringwall/keys";

/** Runs a key operation and converts a KeysError or BusError to an OperatorError. */
export async function withKeyErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof KeysError) throw new OperatorError("refused", error.message);
    if (!(error instanceof BusError)) throw error;
    throw new OperatorError(error.code === "denied" ? "denied" : "transport", error.message);
  }
}
