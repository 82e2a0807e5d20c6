// The checks of the control plane have the same form as those of a host.
export * from "@ringwall/host-setup/check";
