{{/*
What keeps an upgrade from damaging the installed objects. These templates look into the cluster. Where they cannot,
as under "helm template" and Argo CD, they find nothing.
*/}}

{{/*
Fails if Helm's patch would damage a list of ports. Helm 3 merges ports by their number alone, so it cannot add or remove
one protocol of a port. Helm 4 does the same unless it manages the object by server-side apply.

The arguments are root, live (the object in the cluster), have and want (lists of ports), and key (the field with the number).
*/}}
{{- define "meshgw.checkPorts" -}}
{{- $isHelm3 := hasPrefix "v3" .root.Capabilities.HelmVersion.Version }}
{{- $isSafe := eq (int .root.Values.forceRevision) (int .root.Release.Revision) }}
{{- range .live.metadata.managedFields }}
{{- if and (not $isHelm3) (eq .operation "Apply") (hasPrefix "helm" .manager) }}{{ $isSafe = true }}{{ end }}
{{- end }}
{{- $have := include "meshgw.protocols" (list .have .key) | fromJson }}
{{- range $port, $want := include "meshgw.protocols" (list .want .key) | fromJson }}
{{- $is := get $have $port }}
{{- if and (not $isSafe) (ne $is $want) (or $is (contains " " $want)) }}
{{- $what := printf "port %s of the %s %s must change from %s to %s" $port $.live.kind $.live.metadata.name ($is | default "closed") $want }}
{{- $how := printf "%s --set forceRevision=%d" (ternary "--force" "--force-replace" $isHelm3) $.root.Release.Revision }}
{{- fail (printf "%s, and Helm's patch would lose a protocol. Nothing was changed. To let Helm replace the objects instead, repeat this command with both of these flags: %s" $what $how) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The protocols of each port number, such as {"443": "TCP and UDP"}. The arguments are the ports and the field with the number. */}}
{{- define "meshgw.protocols" -}}
{{- $key := index . 1 }}
{{- $all := dict }}
{{- range index . 0 }}
{{- $port := get . $key | int | toString }}
{{- $protocols := append (get $all $port | splitList " and ") (.protocol | default "TCP") }}
{{- $_ := set $all $port ($protocols | compact | sortAlpha | join " and ") }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{/*
Not empty if the release has the definition of Policy. If the release owns a definition that Helm would delete, it keeps
that definition for one more upgrade, which marks it to be kept.
*/}}
{{- define "meshgw.hasPolicyDefinition" -}}
{{- if and .Values.kubernetes.enabled (ne (toString .Values.kubernetes.installPolicyDefinition) "false") }}true
{{- else if .Release.IsUpgrade }}
{{- /* A release without a controller may lack the right to read definitions. */}}
{{- if lookup "v1" "ServiceAccount" .Release.Namespace (printf "%s-kubernetes" (include "meshgw.name" .)) }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "policies.meshgw.github.io" }}
{{- $notes := dig "metadata" "annotations" dict $live }}
{{- $owner := printf "%s/%s" (get $notes "meta.helm.sh/release-namespace") (get $notes "meta.helm.sh/release-name") }}
{{- if and (eq $owner (printf "%s/%s" .Release.Namespace .Release.Name)) (not (hasKey $notes "helm.sh/resource-policy")) }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}
