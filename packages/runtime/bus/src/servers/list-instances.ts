import type { ServiceStatusResponse } from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { awaitSlowServices } from "./survey-services.ts";

const WAIT_MS = 2000;

/** Like `awaitSlowServices`, but gives up sooner on an instance that hangs, and leaves it out. */
export async function listInstances(
  bus: Bus,
  services: readonly string[],
): Promise<readonly ServiceStatusResponse[]> {
  return (await awaitSlowServices(bus, services, WAIT_MS)).services;
}
