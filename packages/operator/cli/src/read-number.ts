// Apart from commands/shared/options.ts, so that the program can use these without loading the client.
import { InvalidArgumentError } from "commander";

/** Parses a non-negative integer. */
export function readCount(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError("Write a whole number, 0 or more.");
  return Number(text);
}

/** Parses a positive integer. */
export function readPositive(text: string): number {
  const count = readCount(text);
  if (count === 0) throw new InvalidArgumentError("Write a whole number, 1 or more.");
  return count;
}
