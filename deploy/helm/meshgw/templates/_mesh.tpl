{{/* The addresses at which the nodes of other clusters reach these nodes. */}}

{{/* The entries of meshServices.nodes, as a JSON array. Entry N belongs to pod N. */}}
{{- define "meshgw.meshNodes" -}}
{{- (.Values.meshServices | default dict).nodes | default list | toJson }}
{{- end }}

{{/* The IP addresses in meshServices.nodes, separated by commas. Empty if the nodes advertise their pod addresses. */}}
{{- define "meshgw.meshAddresses" -}}
{{- range $i, $node := include "meshgw.meshNodes" . | fromJsonArray }}{{ if $i }},{{ end }}{{ $node.ip }}{{ end }}
{{- end }}

{{/* Fails if the values for a mesh of several clusters cannot work. */}}
{{- define "meshgw.checkMesh" -}}
{{- $why := "because requests pass between clusters only over links with certificates" }}
{{- if and .Values.kubernetes.sharedNamespaces (not .Values.meshCertificates) }}
{{- fail (printf "kubernetes.sharedNamespaces needs meshCertificates, %s" $why) }}
{{- end }}
{{- with include "meshgw.meshAddresses" . }}
{{- $addresses := splitList "," . }}
{{- if not $.Values.meshCertificates }}
{{- fail (printf "meshServices.nodes needs meshCertificates, %s" $why) }}
{{- end }}
{{- if gt (int $.Values.replicas) (len $addresses) }}
{{- fail (printf "meshServices.nodes needs an address for each of the %d replicas, but has %d" (int $.Values.replicas) (len $addresses)) }}
{{- end }}
{{- range $i, $address := $addresses }}
{{- if has $address (slice $addresses 0 $i) }}
{{- fail (printf "meshServices.nodes[%d]: another node already has the address %s" $i $address) }}
{{- end }}
{{- end }}
{{- range include "meshgw.givenEnv" $ | fromYamlArray }}
{{- if has .name (list "MESHGW_ADVERTISE" "MESHGW_CONFIG") }}
{{- fail (printf "%s would replace the addresses in meshServices.nodes: remove it from settings and extraEnv" .name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
