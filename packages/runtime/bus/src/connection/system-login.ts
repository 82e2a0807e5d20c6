import {
  type ConnectionFlags,
  createUser,
  type Root,
  transportSettings,
  withAuthority,
} from "@ringwall/keys";
import { type Bus, connectBus } from "./connect.ts";

/** Connects as a new user of the system account, for which only the root keys can sign. Throws BusError. */
export function connectAsSystem(
  url: string,
  { system, authority }: Root,
  nowMs: number,
  flags: ConnectionFlags,
): Promise<Bus> {
  const user = createUser(system.key.publicKey, system.key, { name: "keys", nowMs });
  const login = withAuthority({ ...user, authority: authority.certificate }, flags);
  return connectBus({
    ...transportSettings(flags),
    url,
    name: "ringwall-keys",
    keys: () => login,
    failFast: true,
  });
}
