import { OperatorError } from "@ringwall/basics";
import { describe, expect, it } from "vitest";
import { requireEnvironment } from "./environment.ts";

const service = (name, environment, ready = true) => ({ service: name, environment, ready });
const timeOut = () => Promise.reject(new OperatorError("transport", "no answer"));

/** A control plane whose version-keeper cannot say which environment it serves. */
function planeWith(services, tree = timeOut) {
  const received = [];
  return {
    received,
    call: async (verb) => (verb === "config.tree" ? tree() : received.push(verb)),
    callAll: async () => [...services],
    async *follow() {
      yield {};
    },
  };
}

describe("--env without an answer from the version-keeper", () => {
  it.each([
    ["a timeout", timeOut],
    ["a refused role", () => Promise.reject(new OperatorError("denied", "no"))],
    ["an error", async () => ({ environment: "", error: { code: "unavailable" } })],
  ])("is compared with the other services after %s", async (_, tree) => {
    const plane = planeWith([service("registrar", "prod")], tree);
    await expect(requireEnvironment(plane, "staging")).rejects.toThrow('"prod", not "staging"');
    expect(await requireEnvironment(plane, "prod")).toBe(plane);
  });

  it("follows a ready gateway if the services disagree", async () => {
    const plane = planeWith([service("registrar", "prod"), service("agent-gateway", "staging")]);
    await expect(requireEnvironment(plane, "prod")).rejects.toThrow('"staging", not "prod"');
    expect(await requireEnvironment(plane, "staging")).toBe(plane);
  });

  it.each(["prod", "staging"])("refuses %s if they disagree without one", async (wanted) => {
    const services = [service("registrar", "prod"), service("agent-gateway", "staging", false)];
    await expect(requireEnvironment(planeWith(services), wanted)).rejects.toMatchObject({
      code: "refused",
    });
  });

  it("sends no request until a service has confirmed it", async () => {
    const services = [];
    const plane = planeWith(services);
    const operator = await requireEnvironment(plane, "prod");
    expect(await operator.callAll("service.status")).toEqual([]);
    await expect(operator.call("agent.revoke")).rejects.toMatchObject({ code: "transport" });
    expect(plane.received).toEqual([]);
    services.push(service("registrar", "prod"));
    await operator.call("agent.revoke");
    expect(plane.received).toEqual(["agent.revoke"]);
  });

  it.each([
    ["a call", (operator) => operator.call("agent.revoke")],
    ["a survey", (operator) => operator.callAll("service.status")],
    ["a stream", (operator) => operator.follow("workload.watch").next()],
  ])("refuses %s once another environment's services have started", async (_, use) => {
    const services = [];
    const plane = planeWith(services);
    const operator = await requireEnvironment(plane, "staging");
    services.push(service("registrar", "prod"));
    await expect(use(operator)).rejects.toMatchObject({ code: "refused" });
    expect(plane.received).toEqual([]);
  });
});
