import { OWN_OPTIONS as GATEWAY } from "@ringwall/agent-gateway";
import { AGENT_OPTIONS } from "@ringwall/agent-service";
import { serviceOptions } from "@ringwall/bus";
import { flowKeeperService } from "@ringwall/flow-keeper";
import { OWN_OPTIONS as REGISTRAR } from "@ringwall/registrar";
import { rendererService } from "@ringwall/renderer";
import { OWN_OPTIONS as KEEPER } from "@ringwall/version-keeper";
import { describe, expect, it } from "vitest";

const SERVICES = {
  registrar: REGISTRAR,
  renderer: rendererService.own,
  "version-keeper": KEEPER,
  "agent-gateway": GATEWAY,
  "flow-keeper": flowKeeperService.own,
  agent: AGENT_OPTIONS,
};
const NO_NUMBERS = ["10s", "1e3", "1.5", "-1", "0x10", " 10", "", "NaN", "9".repeat(17)];

const numeric = Object.entries(SERVICES).flatMap(([service, own]) =>
  Object.entries(own).flatMap(([key, { variable, default: fallback }]) =>
    /^\d+$/.test(fallback) ? [{ service, own, key, variable, fallback }] : [],
  ),
);

describe("numeric options, which must never reach timers or the wire as NaN", () => {
  it("exist in every service under test", () => {
    expect(new Set(numeric.map(({ service }) => service))).toEqual(new Set(Object.keys(SERVICES)));
  });

  it.each(numeric)(
    "$service rejects values of $variable that are not whole numbers",
    ({ own, key, variable, fallback }) => {
      const read = (environment: Record<string, string>) =>
        serviceOptions<object>([], environment, own).own;
      for (const text of NO_NUMBERS) {
        const line = `${variable} is "${text}"; it must be a whole number from `;
        expect(() => read({ [variable]: text })).toThrow(line);
      }
      expect(read({ [variable]: fallback })).toMatchObject({ [key]: Number(fallback) });
    },
  );
});
