{{/*
The variables and ports of the nodes. "helm upgrade --reuse-values" uses the defaults of the installed chart, so
every template must work without the values that a later chart has added.
*/}}

{{/* Not empty if the nodes serve HTTPS, with a certificate from a Secret or by ACME. */}}
{{- define "meshgw.hasHTTPS" -}}
{{- $given := include "meshgw.givenEnv" . | fromYamlArray }}
{{- if .Values.tls }}true{{ end }}
{{- range $given }}
{{- if and (has .name (list "MESHGW_TLS" "MESHGW_TLS_CERT")) (or .value .valueFrom) }}true{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if image.tag names a release whose nodes cannot copy their initial keyring. */}}
{{- define "meshgw.hasOldImage" -}}
{{- if regexMatch `^v?0\.[0-6]\.` (.Values.image.tag | default "") }}true{{ end }}
{{- end }}

{{/* The name of the Secret with the token for Prometheus, or nothing. */}}
{{- define "meshgw.metricsSecret" -}}
{{- $metrics := .Values.metrics | default dict }}
{{- if or $metrics.enabled $metrics.secret (dig "serviceMonitor" "enabled" false $metrics) }}
{{- $metrics.secret | default (printf "%s-metrics" (include "meshgw.name" .)) }}
{{- end }}
{{- end }}

{{/* The variables that the chart chooses. None refers to a variable that the user may replace. */}}
{{- define "meshgw.defaultEnv" -}}
{{- $name := include "meshgw.name" . }}
{{- $node := printf "%s-$(POD_NAME)" .Values.region }}
{{- $secret := include "meshgw.secret" . | quote }}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: MESHGW_TOKEN, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: token}}}
- {name: MESHGW_RPC_AUTH, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: token}}}
{{- if .Values.kubernetes.enabled }}
- {name: MESHGW_KUBERNETES_TOKEN, valueFrom: {secretKeyRef: {name: {{ printf "%s-kubernetes" $name | quote }}, key: token}}}
{{- end }}
{{- with include "meshgw.metricsSecret" . }}
- {name: MESHGW_METRICS_TOKEN, valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: token}}}
{{- end }}
- {name: MESHGW_REGION, value: {{ .Values.region | quote }}}
- {name: MESHGW_JOIN, value: {{ prepend .Values.join (printf "%s-gossip" $name) | join "," | quote }}}
{{- if .Values.joinOnly }}
- {name: MESHGW_JOIN_ONLY, value: "true"}
{{- end }}
- {name: MESHGW_NODE, value: {{ $node | quote }}} # eu-meshgw-0, also in its certificate
{{- if include "meshgw.meshAddresses" . }}
- {name: MESHGW_CONFIG, value: /etc/meshgw/$(POD_NAME).yaml} # has the address to advertise
{{- else }}
- {name: MESHGW_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
{{- end }}
- {name: MESHGW_PROFILE, value: wan}
- {name: MESHGW_DATA_DIR, value: /data}
- {name: MESHGW_KEYRING, value: /data/keyring.json}
- {name: MESHGW_ADMIN, value: ":9901"} # for probes, which come from outside the pod
- {name: MESHGW_ADMIN_TOKENS, value: /etc/meshgw/tokens}
{{- if not (include "meshgw.hasOldImage" .) }}
- {name: MESHGW_INITIAL_KEYRING, value: /keyring/keyring.json}
- {name: MESHGW_ADMIN_NO_TLS_WARNING, value: "true"}
- {name: MESHGW_WATCH_CERTIFICATES, value: "true"}
{{- end }}
{{- if .Values.meshCertificates }}
- {name: MESHGW_MESH_CA, value: /certs/mesh-ca.pem}
- {name: MESHGW_MESH_CERT, value: "/certs/{{ $node }}.pem"}
- {name: MESHGW_MESH_KEY, value: "/certs/{{ $node }}-key.pem"}
{{- end }}
{{- if .Values.tls }}
- {name: MESHGW_TLS_CERT, value: /tls/tls.crt}
- {name: MESHGW_TLS_KEY, value: /tls/tls.key}
{{- end }}
{{- if and .Values.http3 (include "meshgw.hasHTTPS" .) }}
- {name: MESHGW_HTTP3, value: "true"}
{{- end }}
{{- end }}

{{/* The variables that the user has given. Settings come last, so that they can refer to the others. */}}
{{- define "meshgw.givenEnv" -}}
{{- range .Values.extraEnv }}
{{- if hasKey ($.Values.settings | default dict) .name }}
{{- fail (printf "%s is in both extraEnv and settings: remove one of them" .name) }}
{{- end }}
- {{ toJson . }}
{{- end }}
{{- range $key, $value := .Values.settings }}
- {name: {{ $key }}, value: {{ include "meshgw.text" $value }}}
{{- end }}
{{- end }}

{{/*
All variables, each of them once, because server-side apply rejects duplicates. A given variable replaces the chart's
variable, and may extend its value, as in "$(MESHGW_JOIN),other".
*/}}
{{- define "meshgw.env" -}}
{{- $given := include "meshgw.givenEnv" . | fromYamlArray }}
{{- $byName := dict }}
{{- range $given }}{{ $_ := set $byName .name . }}{{ end }}
{{- range include "meshgw.defaultEnv" . | fromYamlArray }}
{{- $own := get $byName .name }}
{{- if not $own }}
- {{ toJson . }}
{{- else if and $own.value .value }}
{{- $_ := set $own "value" (replace (printf "$(%s)" .name) .value $own.value) }}
{{- end }}
{{- end }}
{{- range $given }}
- {{ toJson . }}
{{- end }}
{{- if not (hasKey $byName "SERF_RPC_AUTH") }}
- {name: SERF_RPC_AUTH, value: $(MESHGW_RPC_AUTH)} # for the serf command
{{- end }}
{{- end }}

{{- define "meshgw.containerPorts" -}}
- {name: http, containerPort: 8080}
{{- if include "meshgw.hasHTTPS" . }}
- {name: https, containerPort: 8443}
{{- if .Values.http3 }}
- {name: https-udp, containerPort: 8443, protocol: UDP}
{{- end }}
{{- end }}
- {name: mesh, containerPort: 7443}
- {name: gossip, containerPort: 7946}
- {name: gossip-udp, containerPort: 7946, protocol: UDP}
- {name: admin, containerPort: 9901}
{{- range .Values.extraPorts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "meshgw.servicePorts" -}}
- {name: http, port: 80, targetPort: http}
{{- if include "meshgw.hasHTTPS" . }}
- {name: https, port: 443, targetPort: https}
{{- if .Values.http3 }}
- {name: https-udp, port: 443, targetPort: https-udp, protocol: UDP}
{{- end }}
{{- end }}
{{- range .Values.service.extraPorts }}
- {{ toJson . }}
{{- end }}
{{- end }}
