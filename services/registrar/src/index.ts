export { OWN_OPTIONS, type RegistrarEnv, type RegistrarOptions, type Scope } from "./options.ts";
export { createRegistrar, Registrar } from "./registrar.ts";
export { registrarService } from "./service.ts";
export { podTokenFault } from "./sources/pod-token.ts";
