export { podTokenFault } from "./kubernetes/pod-token.ts";
export { OWN_OPTIONS, type RegistrarEnv, type RegistrarOptions, type Scope } from "./options.ts";
export { createRegistrar, Registrar } from "./registrar.ts";
export { registrarService } from "./service.ts";
