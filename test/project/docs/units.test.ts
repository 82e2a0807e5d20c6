import { readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { formatUnits } from "../../../packages/operator/server-setup/src/units.ts";
import { PAGES, readPage } from "../../support/docs/pages.ts";

const COMMAND = /\b(?:systemctl [a-z-]+|journalctl)((?: [\w.-]+)+)/g;
const program = { node: "node", script: "script", mounts: [] };
const INSTALLED = [
  ...readdirSync(new URL("../../../deploy/systemd", import.meta.url)),
  ...Object.keys(
    formatUnits({
      directory: "/",
      natsServer: "nats",
      controlPlane: program,
      cli: program,
      console: program,
    }),
  ),
];

it("documented commands name only units that Ringwall installs or that the page creates", () => {
  const named = PAGES.flatMap((page) =>
    [...readPage(page).matchAll(COMMAND)]
      .flatMap(([, words = ""]) => words.split(" ").filter((word) => /^[a-z]/.test(word)))
      .map((name) => ({ page, unit: name.includes(".") ? name : `${name}.service` })),
  );
  expect(named).not.toEqual([]);
  const unknown = named.filter(
    ({ page, unit }) =>
      !INSTALLED.includes(unit) && !readPage(page).includes(`> /etc/systemd/system/${unit}`),
  );
  expect(unknown).toEqual([]);
});
