import { AckStatus } from "@ringwall/wire";

/** Returns the label for an acknowledgement status in metrics and traces. */
export function ackLabel(status: AckStatus): string {
  switch (status) {
    case AckStatus.APPLIED:
      return "applied";
    case AckStatus.REFUSED:
      return "refused";
    default:
      return "out_of_step";
  }
}
