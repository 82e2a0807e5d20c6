import { gatewayService } from "@ringwall/agent-gateway";
import { runServices, type ServicePart, servicePart } from "@ringwall/bus";
import { flowKeeperService } from "@ringwall/flow-keeper";
import { SERVICE_NAMES, type ServiceName } from "@ringwall/keys";
import { registrarService } from "@ringwall/registrar";
import { rendererService } from "@ringwall/renderer";
import { keeperService } from "@ringwall/version-keeper";

/** The definition of every service. Omitting one is a type error. */
const PARTS: Readonly<Record<ServiceName, ServicePart>> = {
  "version-keeper": servicePart(keeperService),
  registrar: servicePart(registrarService),
  renderer: servicePart(rendererService),
  "agent-gateway": servicePart(gatewayService),
  "flow-keeper": servicePart(flowKeeperService),
};

await runServices(
  "control-plane",
  SERVICE_NAMES.map((name) => PARTS[name]),
);
