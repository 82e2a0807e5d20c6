import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { documented, releaseFile } from "./site.ts";

const SOCKET = "/run/test-docker.sock";
const LIST = "/run/ringwall-containers/test.json";
const UNIT = "ringwall-containers";

/** Docker's own units, with an engine that runs in the test's machine, where /proc/sys is read-only. */
const DOCKER_UNITS = `cat >/etc/systemd/system/docker.socket <<END
[Socket]
ListenStream=${SOCKET}
SocketMode=0660
END
cat >/etc/systemd/system/docker.service <<END
[Unit]
Requires=docker.socket
After=docker.socket
[Service]
Type=notify
ExecStart=dockerd -H fd:// --config-file /run/daemon.json --data-root /run/docker-data \
  --storage-driver vfs --iptables=false --ip-forward=false --bridge=none
END
echo {} >/run/daemon.json; systemctl daemon-reload`;

let host: Machine;

const pidOf = (unit: string) => host.run(`systemctl show --value -p MainPID ${unit}`);
const untilCurrent = () => host.waitFor(`test -s ${LIST}; ! grep problem ${LIST}`);

describe.skipIf(missingPrerequisites({ "docker.io": "dockerd" }).length > 0)(
  "the follower's unit",
  () => {
    chained();

    beforeAll(async () => {
      host = await Machine.start("hv-1");
      host.upload(releaseFile("*.deb"));
      await host.run(`dpkg -i ringwall-agent_*.deb; ${DOCKER_UNITS}
      printf '%s\\n' RINGWALL_CONTAINER_SOCKETS=${SOCKET} RINGWALL_CONTAINER_LIST=${LIST} >>/etc/ringwall/agent.env
      mkdir -p /var/lib/ringwall; systemctl start docker`);
    });

    afterAll(() => host?.[Symbol.asyncDispose]());

    it("is not enabled by the package, and doctor says so beside an engine", async () => {
      expect((await host.attempt(`systemctl is-enabled ${UNIT}`)).output).toBe("disabled\n");
      expect((await host.attempt("ringwall doctor --host")).output).toContain(
        "nothing follows Docker",
      );
    });

    it("writes a list that every user can read", async () => {
      await host.run(documented("containers=host"));
      await untilCurrent();
      await host.run(`setpriv --reuid 65534 --regid 65534 --clear-groups cat ${LIST}`);
      expect((await host.attempt("ringwall doctor --host")).output).toMatch(/✓ container list/);
    });

    it("outlives a restart of Docker", async () => {
      const pid = await pidOf(UNIT);
      await host.run("systemctl restart docker");
      await untilCurrent();
      expect(await pidOf(UNIT)).toBe(pid);
    });

    it("does not start a stopped Docker through its socket, even after its own restart", async () => {
      const untilStopped = () => host.waitFor(`grep 'docker.service is stopped' ${LIST}`);
      await host.run("systemctl stop docker.service");
      await untilStopped();
      await host.run(`systemctl restart ${UNIT}`);
      await untilStopped();
      const { output } = await host.attempt("systemctl is-active docker.socket docker.service");
      expect(output).toBe("active\ninactive\n");
      expect((await host.attempt("ringwall doctor --host")).output).toMatch(/✗ container list/);
      await host.run("systemctl start docker");
      await untilCurrent();
    });

    it("leaves no list when it ends, even by SIGKILL", async () => {
      await host.run(`systemctl kill -s STOP ${UNIT}; systemctl stop --no-block ${UNIT}
      systemctl kill -s KILL ${UNIT} || :`);
      await host.waitFor(`test ! -e ${LIST}`);
    });
  },
);
