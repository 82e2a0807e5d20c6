import { eventually } from "@ringwall/testkit";
import { expect } from "vitest";
import type { ServerMachine } from "../../../support/chaos/server-machine.ts";

const CLOCK_STEP_MS = 180_000;

type Action = (server: ServerMachine, others: readonly ServerMachine[]) => unknown;

/** A fault of one server. `end` removes its cause, and leaves the rest to the product. */
export interface Fault {
  readonly begin: Action;
  readonly end: Action;
}

const reconnect: Action = (server, others) =>
  Promise.all([server, ...others].map((each) => each.reconnect()));
const dropIncoming: Action = (server, others) => server.dropFrom(others);
const dropOutgoing: Action = (server, others) =>
  Promise.all(others.map((other) => other.dropFrom([server])));

function clock(offsetMs: number): Fault {
  return {
    async begin(server, others) {
      await server.setClock(offsetMs);
      const hasSteppedAside = (page: string) =>
        ["registrar", "version-keeper"].every((name) =>
          page.includes(`${name}: its clock is 180 s`),
        );
      await eventually("stepping aside", () => server.readiness(), hasSteppedAside);
      for (const other of others) expect(await other.readiness()).not.toContain("its clock");
    },
    end: (server) => server.setClock(0),
  };
}

export const FAULTS = {
  "cut off": {
    begin: (...machines) => Promise.all([dropIncoming(...machines), dropOutgoing(...machines)]),
    end: reconnect,
  },
  "cannot receive": { begin: dropIncoming, end: reconnect },
  "cannot send": { begin: dropOutgoing, end: reconnect },
  killed: { begin: (server) => server.kill(), end: (server) => server.start() },
  frozen: {
    begin: (server) => server.signal("SIGSTOP"),
    end: (server) => server.signal("SIGCONT"),
  },
  "full disk": {
    async begin({ disk, nats }) {
      const logged = nats.log.length;
      await disk.fill();
      await eventually("a failed write", () => /no space left/.test(nats.log.slice(logged)));
    },
    end: ({ disk }) => disk.empty(),
  },
  "lost disk": {
    begin: (server) => server.kill(),
    async end(server) {
      await server.wipe();
      server.start();
    },
  },
  "clock ahead": clock(CLOCK_STEP_MS),
  "clock behind": clock(-CLOCK_STEP_MS),
} satisfies Readonly<Record<string, Fault>>;

export type FaultName = keyof typeof FAULTS;
