import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { buildPreviousPackage, releaseFile } from "./site.ts";

const RULES = "/etc/systemd/system/ringwall-rules.service";
const SHIPPED_RULES = "/usr/lib/systemd/system/ringwall-rules.service";
const SETTINGS = "/etc/ringwall/agent.env";
const DAEMONS = ["ringwall-agent", "ringwall-containers"];
const POLICY_RC = "/usr/sbin/policy-rc.d";

const FORMATS = [
  { format: "deb", install: "dpkg --install", remove: "dpkg --remove" },
  { format: "rpm", install: "rpm --upgrade --force --nodeps", remove: "rpm --erase --nodeps" },
] as const;

describe.skipIf(missingPrerequisites().length > 0).each(FORMATS)(
  "upgrading and removing the .$format",
  ({ format, ...commands }) => {
    chained();

    let host: Machine;
    const install = (file = `ringwall-agent*.${format}`) => host.run(`${commands.install} ${file}`);
    const remove = () => host.run(`${commands.remove} ringwall-agent`);
    const show = async (property: string, unit: string) =>
      (await host.run(`systemctl show --value -p ${property} ${unit}`)).trim();
    const pids = () => Promise.all(DAEMONS.map((unit) => show("MainPID", unit)));
    const expectShippedRules = async () => {
      expect(await show("FragmentPath", "ringwall-rules")).toMatch(/^(\/usr)?\/lib\//);
      expect(await show("UnitFileState", "ringwall-rules")).toBe("enabled");
    };

    beforeAll(async () => {
      host = await Machine.start(format);
      host.upload(releaseFile(`*.${format}`));
      await buildPreviousPackage(host, format);
      // These tests are about the package's scripts, so the daemons need no keys and no engine.
      for (const unit of DAEMONS) {
        await host.run(`printf '[Service]\\nType=exec\\nExecStart=\\nExecStart=/bin/sleep infinity\\n' |
          install -D -m644 /dev/stdin /etc/systemd/system/${unit}.service.d/idle.conf`);
      }
    });

    afterAll(() => host?.[Symbol.asyncDispose]());

    it("an installation deletes the unmarked copy that a released package's removal left", async () => {
      await install(`old.${format}`);
      await remove();
      await host.run(`test -f ${RULES}`);
      await install();
      await expectShippedRules();
      expect(await host.run(`stat -c %a ${SETTINGS}`)).toBe("600\n");
    });

    it("an upgrade from a released package keeps the settings, the state and an edited unit", async () => {
      await remove();
      await install(`old.${format}`);
      await host.run(`sed -i s/change-me/web-1/ ${SETTINGS}
        sed s/TimeoutStartSec=15/TimeoutStartSec=120/ ${SHIPPED_RULES} >${RULES}
        mkdir /var/lib/ringwall; echo kept >/var/lib/ringwall/file
        systemctl enable ringwall-agent`);
      expect(await install()).toContain(`keeping ${RULES}`);
      expect(await show("TimeoutStartUSec", "ringwall-rules")).toBe("2min");
      await host.run(`grep -x RINGWALL_WORKLOAD=web-1 ${SETTINGS}; systemctl start ringwall-agent`);
      await host.run(`grep -x RINGWALL_ALWAYS_ACCEPT= ${SETTINGS}
        grep -x RINGWALL_CUT_ESTABLISHED=yes ${SETTINGS}`);
      expect(await host.run("cat /var/lib/ringwall/file")).toBe("kept\n");
      expect(await host.run("journalctl --sync; journalctl")).not.toContain("migrating");
    });

    it("an upgrade restarts the units that run, and leaves a disabled unit disabled", async () => {
      expect(await show("UnitFileState", "ringwall-containers")).toBe("disabled");
      expect(await show("ActiveState", "ringwall-containers")).toBe("inactive");
      await host.run(
        "systemctl enable --now ringwall-containers; systemctl disable ringwall-rules",
      );
      const before = await pids();
      await install();
      for (const pid of await pids()) expect([...before, "0"]).not.toContain(pid);
      expect(await show("UnitFileState", "ringwall-rules")).toBe("disabled");
    });

    it("an upgrade starts and restarts nothing if policy-rc.d forbids it, and keeps a mask", async () => {
      await host.run(`printf '#!/bin/sh\\nexit 101\\n' >${POLICY_RC}; chmod +x ${POLICY_RC}
        mv ${RULES} edited.service; systemctl mask ringwall-rules; systemctl stop ringwall-hosts.path`);
      const before = await pids();
      expect(await install()).toContain("ringwall-agent.service still runs the old version");
      expect(await pids()).toEqual(before);
      expect(await show("ActiveState", "ringwall-hosts.path")).toBe("inactive");
      expect(await show("UnitFileState", "ringwall-rules")).toBe("masked");
    });

    it("a removal stops the units, and masks survive it and the next installation", async () => {
      await host.run("systemctl mask ringwall-containers ringwall-hosts.service");
      expect(await remove()).toContain("the next boot opens this host");
      expect(await pids()).toEqual(["0", "0"]);
      await host.run(`rm ${POLICY_RC}`);
      await install();
      for (const unit of ["ringwall-rules", "ringwall-containers", "ringwall-hosts.service"])
        expect(await show("UnitFileState", unit)).toBe("masked");
      await host.run("systemctl unmask ringwall-rules ringwall-containers ringwall-hosts.service");
    });

    it("a removal's own copy is deleted by the next installation, unless it was edited", async () => {
      await remove();
      await install();
      await expectShippedRules();
      await remove();
      await host.run(`sed -i s/TimeoutStartSec=15/TimeoutStartSec=120/ ${RULES}`);
      await install();
      expect(await show("TimeoutStartUSec", "ringwall-rules")).toBe("2min");
    });

    it("a removal keeps the administrator's copy, and enables it", async () => {
      await host.run(`systemctl disable ringwall-rules; cp edited.service ${RULES}`);
      await remove();
      await host.run(`cmp edited.service ${RULES}; systemctl is-enabled ringwall-rules`);
    });

    if (format === "deb") {
      it("a purge deletes the settings, and keeps the administrator's copy", async () => {
        await host.run(`dpkg --purge ringwall-agent; test ! -e /etc/ringwall; test -f ${RULES}`);
      });
    }
  },
);
