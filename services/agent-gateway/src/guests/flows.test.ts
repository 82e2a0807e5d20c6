import { fromBinary } from "@bufbuild/protobuf";
import { partitionOf } from "@ringwall/streams";
import { StoreFlowsRequestSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type GuestScene, HOST, syncedGuests } from "../testing/guest-scene.ts";
import { A } from "../testing/scenes.ts";

const OTHER = "node-2";

/** `pod-0` is synced on `HOST`. `OTHER` has a session and no guests. */
function twoHosts(): GuestScene {
  const scene = syncedGuests(A, ["pod-0"]);
  scene.register(OTHER);
  scene.hello({}, OTHER);
  scene.settle(OTHER);
  return scene;
}

/** Sends a page about `pod-0`, and returns the resulting requests to the flow-keeper. */
function sendPage(scene: GuestScene, host: string, endUnixS = 0n) {
  scene.clear();
  scene.up({ case: "flows", value: { id: 1n, run: { sinceUnixS: 1n, endUnixS } } }, host, "pod-0");
  scene.bench.wait(10);
  const subject = scene.bench.names.internal("flow.store", partitionOf("pod-0"));
  const requests = scene.bench.requests();
  expect(requests.filter((each) => each.subject !== subject)).toEqual([]);
  return requests.map(({ payload }) => fromBinary(StoreFlowsRequestSchema, payload));
}

describe("flows of guests", () => {
  it("forwards a running guest's page only from its host", () => {
    const scene = twoHosts();
    expect(sendPage(scene, OTHER)).toEqual([]);
    expect(sendPage(scene, HOST)).toMatchObject([
      { workload: "pod-0", host: HOST, guestPage: { id: 1n } },
    ]);
  });

  it("forwards a deleted guest's last page as a guest's page, not as its host's", () => {
    const scene = twoHosts();
    scene.deregister("pod-0");
    expect(sendPage(scene, HOST)).toEqual([]);
    const [request] = sendPage(scene, HOST, 2n);
    expect(request).toMatchObject({ host: HOST, guestPage: { run: { endUnixS: 2n } } });
    expect(request?.page).toBeUndefined();
  });

  it("takes a guest's watermark only from its host", () => {
    const scene = twoHosts();
    const send = (host: string, flowsId: bigint) => {
      const guests = [{ workload: "pod-0", flowsId, flowsUntilUnixS: 9n }];
      scene.up({ case: "guestFlows", value: { guests } }, host);
    };
    send(HOST, 7n);
    send(OTHER, 8n);
    expect(scene.bench.status("pod-0")).toMatchObject({ flowsId: 7n, flowsUntilUnixS: 9n });
  });
});
