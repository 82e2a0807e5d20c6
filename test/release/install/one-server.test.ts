import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { askedFiles, commandBlocks } from "../../support/docs/commands.ts";
import { matchesOutput, parseExamples } from "../../support/docs/examples.ts";
import { imageScript } from "../../support/kernel/container-engine.ts";
import { chained } from "../../support/vitest/chained.ts";
import { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { documented, releaseFile } from "./site.ts";

const PROGRAMS = { "docker.io": "dockerd", "docker-compose": "docker-compose", busybox: "busybox" };

/** The machine has its own network, so only its settings become writable. */
const DOCKER = `mkdir /run/proc; mount -t proc proc /run/proc; mount --bind /run/proc/sys/net /proc/sys/net
  mkdir -p /etc/docker
  echo '{"storage-driver":"vfs","data-root":"/run/docker-data","exec-opts":["native.cgroupdriver=cgroupfs"],"containerd":""}' >/etc/docker/daemon.json
  printf '[Service]\\nType=notify\\nDelegate=yes\\nExecStart=dockerd\\n' >/etc/systemd/system/docker.service
  systemctl daemon-reload; systemctl start docker`;

const VISITOR = `ip netns add visitor; ip link add eth0 type veth peer name eth0 netns visitor
  ip address add 10.1.0.11/16 dev eth0; ip link set eth0 up
  ip -n visitor address add 10.1.0.99/16 dev eth0; ip -n visitor link set eth0 up`;

const COMPOSE = `version: "3"
services:
  web: { image: busybox, command: httpd -f, stop_signal: SIGKILL, ports: ["8080:80"] }
  api: { image: busybox, command: httpd -f, stop_signal: SIGKILL }
  db: { image: busybox, command: httpd -f -p 5432, stop_signal: SIGKILL }
`;

const JOIN = "ringwall server init --join";
const get = (url, seconds = 20) => `busybox timeout ${seconds} busybox wget -qO- ${url}`;
const call = (from, url, seconds) =>
  `docker exec $(docker ps -qf label=com.docker.compose.service=${from}) ${get(url, seconds)}`;
const WORK = `ip netns exec visitor ${get("http://10.1.0.11:8080")}; ${call("web", "http://api")}; ${call("api", "http://db:5432")}`;
const SERVED = "served\n".repeat(3);

describe.skipIf(missingPrerequisites(PROGRAMS).length > 0)(
  "docs/setup/containers.md on one server",
  () => {
    chained();

    let server: Machine;
    const typed: string[] = [];
    const files = askedFiles("docs/setup/containers.md");

    async function follow(block: string): Promise<void> {
      const examples = parseExamples(
        commandBlocks().find(({ name }) => name === `containers=${block}`)?.text ?? "",
      );
      expect(examples, block).not.toEqual([]);
      for (const { command, output } of examples) {
        typed.push(command);
        const said = await server.run(`{ ${command}; } 2>notes || { cat notes; false; }`);
        expect(matchesOutput(said, output), `${command}\n${said}`).toBe(true);
      }
    }

    function writeNextFile(): void {
      const { name, text } = files.shift();
      writeFileSync(server.path(`root/${name}`), text);
    }

    beforeAll(async () => {
      server = await Machine.start("hv-1");
      server.upload(releaseFile("*.deb"));
      await server.run(`${documented("install=deb")}\n${DOCKER}\n${VISITOR}`);
      await server.run(imageScript("busybox", "/root/image", ["busybox"]));
      writeFileSync(server.path("root/docker-compose.yaml"), COMPOSE);
      await server.run("docker-compose -p shop up -d");
      expect(await server.waitFor(WORK)).toBe(SERVED);
    });

    afterAll(() => server?.[Symbol.asyncDispose]());

    it("writes nothing on a host that is set up for another control plane", async () => {
      const setToken = (token) =>
        server.run(`sed -i 's/^RINGWALL_JOIN=.*/RINGWALL_JOIN=${token}/' /etc/ringwall/agent.env`);
      await setToken("other");
      expect(await server.attempt(JOIN)).toEqual({
        code: 6,
        output: expect.stringContaining("another control plane"),
      });
      await server.run("test ! -e /etc/ringwall-server");
      await setToken("");
    });

    it("does not start the follower while a forward policy would cut the containers", async () => {
      await server.run(
        "nft 'add table inet own; add chain inet own forward { type filter hook forward priority 0; policy drop; }'",
      );
      const { code, output } = await server.attempt(JOIN);
      expect(output).toMatch(
        /not followed.*nft insert rule inet own forward.*go on with: ringwall server init --join/s,
      );
      expect(code).toBe(6);
      expect((await server.attempt("systemctl is-active ringwall-containers")).output).toBe(
        "inactive\n",
      );
      await server.run("nft delete table inet own");
    });

    it("takes five commands to an enforced stack", async () => {
      await follow("server");
      writeNextFile();
      await follow("admit");
      await server.waitFor(
        "ringwall get workloads compose/project=shop | grep '3 workloads, 3 synced'",
      );
      const hasFlows = `${WORK}; test $(ringwall flows compose/project=shop 2>/dev/null | grep -c '[0-9]/tcp') = 3`;
      // A report can take longer than one wait.
      await server.waitFor(hasFlows).catch(() => server.waitFor(hasFlows));
      await follow("suggest");
      await follow("rules");
      writeNextFile();
      await follow("enforce");
      expect(typed).toHaveLength(5);
      expect(await server.run(WORK)).toBe(SERVED);
      await follow("look");
      expect((await server.attempt(call("web", "http://db:5432", 2))).output).not.toContain(
        "served",
      );
    }, 600_000);

    it("has no warning about what matters only between hosts", async () => {
      const { checks } = JSON.parse(
        (await server.attempt("ringwall doctor --json 2>/dev/null")).output,
      );
      const verdictOf = (name) => checks.find(({ subject }) => subject === name)?.verdict;
      expect(["addresses", "masqueraded guests", "container list"].map(verdictOf)).toEqual([
        "ok",
        "ok",
        "ok",
      ]);
    });

    it("changes nothing when the first command is repeated", async () => {
      const state = `cat /etc/ringwall/agent.env /var/lib/ringwall/keys/*.creds | sha256sum; ringwall token list
      systemctl show -p MainPID ringwall-agent ringwall-containers ringwall-control-plane`;
      const before = await server.run(state);
      expect(await server.run(JOIN)).toContain("It follows the containers of Docker.");
      expect(await server.run(state)).toBe(before);
      expect(await server.run(WORK)).toBe(SERVED);
    });

    it("starts all of it again at boot", async () => {
      await server.run("docker-compose -p shop down");
      await server.reboot();
      await server.waitFor(`for unit in nats control-plane agent containers; do systemctl is-active ringwall-$unit; done
      ringwall get workloads compose/project=shop | grep -c enforced | grep -x 3`);
    });
  },
);
