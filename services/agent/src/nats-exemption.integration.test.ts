import type { AgentTraffic } from "@ringwall/agent";
import { MemoryBackend } from "@ringwall/agent/testing";
import { connectBus } from "@ringwall/bus";
import { eventually, freePort, startNats } from "@ringwall/testkit";
import { expect, it, onTestFinished, vi } from "vitest";
import { NatsExemption } from "./nats-exemption.ts";

const LOG = { info: () => undefined, warn: () => undefined };

class RecordingBackend extends MemoryBackend {
  exempt: AgentTraffic | undefined;

  exemptAgent(agent: AgentTraffic): Promise<void> {
    this.exempt = agent;
    return Promise.resolve();
  }
}

it("exempts the ports of all valid URLs, with 4222 as the default", async () => {
  const exemption = new NatsExemption(LOG);
  await exemption.allow("tls://a.example:7422, nats://[fd00::1],http://b.example:80,");
  await exemption.useResolvers(["10.0.0.53"]);
  expect(exemption.fact).toBe("tcp/4222,tcp/7422,udp/53@10.0.0.53/32,tcp/53@10.0.0.53/32");
});

it("exempts the port of a Service address as Kubernetes writes it", async () => {
  const exemption = new NatsExemption(LOG);
  await exemption.allow("tcp://[fd00:96::7]:4223");
  expect(exemption.fact).toBe("tcp/4223");
});

it("has a problem until a retry has applied a change", async () => {
  const [exemption, backend, seen] = [new NatsExemption(LOG), new RecordingBackend(), []];
  exemption.watchProblem(() => seen.push(exemption.problem));
  await exemption.attach(backend);
  vi.spyOn(backend, "exemptAgent").mockRejectedValueOnce(new Error("no memory"));
  await exemption.allow("nats://a.example:7422");
  await exemption.retry();
  expect(seen).toEqual(["cannot exempt the agent's own traffic: no memory", undefined]);
  expect(backend.exempt.ports).toEqual([7422]);
});

it("exempts the port of a server that joins the cluster later", async () => {
  const [a, b] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const start = async (listen: string, peer: string) => {
    const server = await startNats({ cluster: { listen, advertise: listen, peers: [peer] } });
    onTestFinished(() => server.stop());
    return server;
  };
  const first = await start(a, b);
  const bus = await connectBus({ ...first.access, name: "exemption" });
  onTestFinished(() => bus.close());
  const backend = new RecordingBackend();
  const exemption = new NatsExemption(LOG);
  await exemption.allow(first.url);
  await exemption.attach(backend);
  await exemption.follow(bus);
  expect(backend.exempt).toMatchObject({ uid: process.geteuid?.(), ports: [first.port] });
  const second = await start(b, a);
  const ports = () => backend.exempt?.ports ?? [];
  await eventually("the second port is exempt", ports, ({ length }) => length > 1);
  expect(ports()).toEqual([first.port, second.port]);
});
