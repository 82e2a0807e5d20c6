import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import type { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, HOST, Site, TAR_COPY } from "./site.ts";

const STORE = "/var/lib/ringwall-nats";
const UNITS = "ringwall-control-plane ringwall-nats";
const VARIABLES = { BACKUP: "/root/my backup", TREE: "web.yaml" };
const ARCHIVE = `'${VARIABLES.BACKUP}'`;
/** Prints something else once NATS has stopped, or a stream was moved, deleted or added. */
const FINGERPRINT = `systemctl show -p MainPID ringwall-nats; ls -i ${STORE}/ ${STORE}/jetstream/*/streams`;

let site: Site;
let server: Machine;

async function paste(name: string, variables: Record<string, string> = {}): Promise<void> {
  const block = documented(`drill=${name}`, { ...VARIABLES, ...variables });
  const { code, output } = await server.paste(block);
  if (code !== 0) throw new Error(`exit code ${code}\n${output}`);
}

async function expectHarmlessFailure(
  name: string,
  message: string,
  BACKUP = VARIABLES.BACKUP,
): Promise<void> {
  const before = await server.run(FINGERPRINT);
  await expect(paste(name, { BACKUP })).rejects.toThrow(message);
  expect(await server.run(FINGERPRINT)).toBe(before);
}

/** Changes the tree so that it allows these ports. */
async function editTree(...ports: number[]): Promise<void> {
  await server.run(`sed -i 's/ports: [^]]*]/ports: [${ports.join(", ")}]/' web.yaml`);
}

function untilListed(pattern: string): Promise<string> {
  return server.waitFor(`ringwall get workloads | grep -oE '${pattern}'`);
}

/** Opens a port, restores the backup from before that, and closes the port through the tree. */
async function expectRestore(restore: () => Promise<void>): Promise<void> {
  await editTree(443, DENIED_PORT);
  await server.waitFor("ringwall apply -f web.yaml --wait");
  await restore();
  await untilListed("web-1 .*HELD");
  await paste("inspect");
  await site.expectOpen(DENIED_PORT);
  await editTree(443);
  await paste("accept", { COMMITS: "3" });
  await untilListed("web-1 .*SYNCED");
  await site.expectEnforced();
}

describe.skipIf(missingPrerequisites().length > 0)(
  "docs/operations/backup.md and restore.md, pasted into a shell",
  () => {
    chained();

    beforeAll(async () => {
      site = await Site.start();
      server = site.server;
      await site.install();
      await site.handOverToken();
      await site.host.run(documented("install=join"));
      await server.run(documented("install=policy"));
      await server.run(documented("install=enforce"));
    });

    afterAll(() => site?.[Symbol.asyncDispose]());

    it("writes a backup that only root can read, while NATS keeps running", async () => {
      const before = await server.run(FINGERPRINT);
      await paste("backup");
      expect(await server.run(FINGERPRINT)).toBe(before);
      expect(await server.run(`stat -c %a ${ARCHIVE}`)).toBe("600\n");
    });

    it("keeps the previous backup if the disk is full", async () => {
      await server.run(
        "mkdir /mnt/full; mount -t tmpfs -o size=4k tmpfs /mnt/full; echo old >/mnt/full/backup",
      );
      await expectHarmlessFailure("backup", "exit code 2", "/mnt/full/backup");
      expect(await server.run("cat /mnt/full/*")).toBe("old\n");
    });

    it("changes nothing if the backup is not named, is missing or is cut short", async () => {
      await expectHarmlessFailure("restore", "exit code 2", "");
      await expectHarmlessFailure("restore", "exit code 2", "/root/missing");
      await server.run(`head -c -1 ${ARCHIVE} >cut`);
      await expectHarmlessFailure("restore", "exit code 3", "cut");
    });

    it("changes nothing if a tar copy is not named, is missing or is cut short", async () => {
      await expectHarmlessFailure("restore-tar", "BACKUP: parameter", "");
      await expectHarmlessFailure("restore-tar", "No such file", "/root/missing");
      // tar accepts an archive that ends between two entries.
      await server.run(`${TAR_COPY}; mkdir short; head -c 1024 ringwall.tar >short/ringwall.tar`);
      await expectHarmlessFailure("restore-tar", "differ", "/root/short");
    });

    it("changes nothing if NATS does not stop", async () => {
      await server.waitFor("ringwall doctor");
      const folder = "/run/systemd/system/ringwall-nats.service.d";
      await server.run(`mkdir ${folder}; printf '[Unit]\\nRefuseManualStop=yes' >${folder}/test.conf
      systemctl daemon-reload`);
      for (const name of ["restore", "empty"]) await expectHarmlessFailure(name, "Failed to stop");
      await expectHarmlessFailure("restore-tar", "Failed to stop", "/root");
      await server.run(`rm -r ${folder}; systemctl daemon-reload; systemctl start ${UNITS}`);
    });

    it("restores a backup, holds the newer host, and keeps the replaced store", async () => {
      await expectRestore(() => paste("restore"));
      await server.run(`test -d ${STORE}/jetstream.old/*/streams/rw-CONFIG`);
    });

    it("restores a tar copy whose files have another owner", async () => {
      // A dynamic user's id can differ between machines, and between starts.
      await server.run(
        "mkdir copy; tar -C copy -xf ringwall.tar; tar -C copy --owner=12345 -cf ringwall.tar .",
      );
      await expectRestore(() => paste("restore-tar", { BACKUP: "/root" }));
      await server.run(`test -d ${STORE}/jetstream.~1~/*/streams/rw-CONFIG`);
    });

    it("restores onto a server that has only the package and /etc/ringwall-server", () =>
      expectRestore(async () => {
        await server.run(`systemctl disable --now ${UNITS}; rm -r /var/lib/{,private/}ringwall-*`);
        await server.run(documented("install=start"));
        await untilListed("web-1 .*HELD");
        await paste("restore");
      }));

    it("rebuilds an emptied store from the tree while the host keeps enforcing", async () => {
      await paste("empty");
      await server.run(`test -d ${STORE}/jetstream.damaged/*/streams/rw-CONFIG`);
      await server.waitFor("ringwall keys apply /etc/ringwall-server/keys");
      await untilListed("web-1 .*HELD");
      await paste("accept-empty");
      await paste("admit", { KEY: (await untilListed("U[A-Z2-7]{55}")).trim() });
      await untilListed(HOST);
      await site.expectEnforced();
      await editTree(443, DENIED_PORT);
      await paste("rebuild");
      await site.expectOpen(DENIED_PORT);
      await untilListed("web-1 .*enforced .*SYNCED");
    });
  },
);
