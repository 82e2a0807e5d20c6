import { expect, it } from "vitest";
import { missingPrerequisites } from "./prerequisites.ts";
import { documented, Site } from "./site.ts";

const ARCHIVES = "ls /var/lib/ringwall-backup/*.backup";
const HISTORY = "ringwall history --json";

it.skipIf(missingPrerequisites().length > 0)(
  "a server backs up by itself, and its last good archive is restored after the store was lost",
  { timeout: 600_000 },
  async () => {
    await using site = await Site.start();
    const { server } = site;
    /** Restarts the unit, which spares the test a day. Returns the new archive. */
    const backUpAgain = async (): Promise<string> => {
      await server.run("systemctl restart ringwall-backup");
      const log = `journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID ringwall-backup)`;
      return (await server.waitFor(`${log} | grep -oP '^wrote \\K.*'`)).trim();
    };
    await site.install();
    await site.handOverToken();
    await server.waitFor(ARCHIVES);
    await site.host.run(documented("install=join"));
    await server.run(documented("install=policy"));
    await server.run(documented("install=enforce"));
    const history = await server.run(HISTORY);
    const good = await backUpAgain();
    expect(await server.run(`stat -c %a ${good}; ls /run/ringwall-backup/keys`)).toBe(
      "600\nbackup\n",
    );

    await server.run(documented("drill=empty"));
    await server.waitFor("systemctl is-active ringwall-backup");
    await server.waitFor("ringwall token create --id after-loss");
    for (const later = new Set<string>(); later.size < 6;) later.add(await backUpAgain());
    expect(await server.run("journalctl -u ringwall-backup")).toContain(`${good} has history`);
    expect((await server.run(ARCHIVES)).trim().split("\n")).toHaveLength(6);
    expect(await server.attempt(`ringwall backup ${good}`)).toMatchObject({ code: 6 });

    await server.run(documented("drill=restore", { BACKUP: good }));
    expect(await server.waitFor(HISTORY)).toBe(history);
    await server.waitFor("ringwall get workloads | grep 'web-1 .*enforced .*SYNCED'");
    await site.expectEnforced();

    await server.run(`systemctl disable --now ringwall-backup
      rm /etc/ringwall-server/ringwall-backup.service`);
    await server.run(documented("drill=add-backups"));
    await backUpAgain();

    const before = await server.run(`${ARCHIVES} | tail -n 1`);
    await server.reboot();
    await server.waitFor(`[ "$(${ARCHIVES} | tail -n 1)" != ${before.trim()} ]`);
  },
);
