import { install } from "./harness/installation.ts";
import { createShop } from "./harness/shop.ts";

/** Installs Ringwall, enforces all pods, and starts the pods that several test files share. */
export default async function setUp(): Promise<() => Promise<void>> {
  const installation = await install();
  try {
    await createShop();
  } catch (error) {
    await installation[Symbol.asyncDispose]();
    throw error;
  }
  return async () => await installation[Symbol.asyncDispose]();
}
