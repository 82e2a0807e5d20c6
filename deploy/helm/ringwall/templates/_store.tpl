{{/*
The store_dir of NATS. A cluster deletes the streams of a single server as orphans, so the two
profiles must never open the same folder. A named store therefore has the profile in its path.
*/}}
{{- define "ringwall.storeDir" -}}
/data{{ with .Values.nats.store }}/{{ $.Values.profile }}-{{ . }}{{ end }}
{{- end }}

{{/* The store on which NATS last ran. Empty if the installation has never had a named store. */}}
{{- define "ringwall.lastStore" -}}
{{- dig "metadata" "annotations" "ringwall.io/store" "" (lookup "v1" "ConfigMap" .Release.Namespace "nats-config") }}
{{- end }}

{{/*
The annotations that name the store of NATS, and the profile that owns the unnamed store. Fails early
if an upgrade or a reinstall would change the store unsafely. `helm template` cannot see the cluster, so
files/check-store.sh protects the volume in any case.
*/}}
{{- define "ringwall.storeAnnotations" -}}
{{- $store := include "ringwall.storeDir" . }}
{{- $owner := .Values.profile }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "nats" }}
{{- /* An earlier chart wrote no annotations. */}}
{{- if .spec.replicas }}
{{- $owner = ternary "ha" "small" (gt (int .spec.replicas) 1) }}
{{- end }}
{{- $owner = dig "metadata" "annotations" "ringwall.io/first-profile" $owner . }}
{{- $current := dig "metadata" "annotations" "ringwall.io/store" "/data" . }}
{{- if and (not $.Values.nats.store) (ne $owner $.Values.profile) }}
{{- fail (printf "the profile %s cannot open the store of the profile %s; keep your profile and nats.store, or see docs/operations/servers.md to change them" $.Values.profile $owner) }}
{{- end }}
{{- /* In a rolling update, the other servers would fill the new store with the old streams. */}}
{{- if and (ne $current $store) (or .spec.replicas (.status).replicas) }}
{{- fail (printf "NATS is running on the store %s, not %s; keep your profile and nats.store, or first set stop=all as in docs/operations/restore.md" $current $store) }}
{{- end }}
{{- else }}
{{- /* An uninstall erases the nodes' state, so no agent would notice that a store is outdated. */}}
{{- $last := include "ringwall.lastStore" . }}
{{- if and $last (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-nats-0") }}
{{- $owner = dig "metadata" "annotations" "ringwall.io/first-profile" $owner (lookup "v1" "ConfigMap" .Release.Namespace "nats-config") }}
{{- if ne $last $store }}
{{- $values := regexReplaceAll "^/data/([a-z]+)-" $last "profile=${1},nats.store=" }}
{{- if eq $last "/data" }}
{{- $values = printf "profile=%s,nats.store=" $owner }}
{{- end }}
{{- fail (printf "NATS last ran on the store %s, so %s is outdated or empty; install with --set-string %q, or delete the ConfigMap nats-config to open it anyway" $last $store $values) }}
{{- end }}
{{- end }}
{{- end -}}
ringwall.io/store: {{ $store }}
ringwall.io/first-profile: {{ $owner }}
{{- end }}
