{{- /* A load balancer for each node, through which the nodes of all clusters reach it. */}}
{{- $name := include "meshgw.name" . }}
{{- range $i, $node := include "meshgw.meshNodes" . | fromJsonArray }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-mesh-{{ $i }}
  labels: {{- include "meshgw.labels" $ | nindent 4 }}
  {{- with $node.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  loadBalancerIP: {{ $node.ip | quote }}
  {{- range $key, $value := pick $.Values.meshServices "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  publishNotReadyAddresses: true # a node becomes ready only after it has joined
  selector: {{- include "meshgw.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }}
  ports:
    - {name: gossip, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
    - {name: mesh, port: 7443}
{{- end }}
