apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "meshgw.name" . }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
data:
  tokens: |
    ops write ${MESHGW_TOKEN}
    {{- if .Values.kubernetes.enabled }}
    kubernetes-{{ .Values.region }} source ${MESHGW_KUBERNETES_TOKEN}
    {{- end }}
    {{- if include "meshgw.metricsSecret" . }}
    prometheus read ${MESHGW_METRICS_TOKEN}
    {{- end }}
  {{- /* All pods have the same variables and the image has no shell, so each pod reads its address from its own file. */}}
  {{- range $i, $node := include "meshgw.meshNodes" . | fromJsonArray }}
  {{ include "meshgw.name" $ }}-{{ $i }}.yaml: |
    gossip:
      advertise: {{ printf (contains ":" $node.ip | ternary "[%s]:7946" "%s:7946") $node.ip | quote }}
  {{- end }}
