{{- $name := include "meshgw.name" . }}
{{- if and .Values.http3 (not (include "meshgw.hasHTTPS" .)) (not .Values.kubernetes.enabled) }}
{{- fail "http3 needs tls, settings.MESHGW_TLS or kubernetes.enabled" }}
{{- end }}
{{- include "meshgw.checkMesh" . }}
{{- $addresses := include "meshgw.meshAddresses" . }}
{{- $annotations := deepCopy (.Values.podAnnotations | default dict) }}
{{- /* A node reads its address only when it starts, so a change must restart the pods. */}}
{{- with $addresses }}{{ $_ := set $annotations "meshgw.github.io/mesh-addresses" . }}{{ end }}
{{- $seconds := dict "minReadySeconds" 30 "preStopSeconds" 30 }}
{{- range $key, $value := pick .Values "minReadySeconds" "preStopSeconds" }}{{ $_ := set $seconds $key $value }}{{ end }}
{{- $ports := include "meshgw.containerPorts" . }}
{{- $live := dict }}
{{- if .Release.IsUpgrade }}{{ $live = lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}{{ end }}
{{- range dig "spec" "template" "spec" "containers" list $live }}
{{- if eq .name "meshgw" }}
{{- include "meshgw.checkPorts" (dict "root" $ "live" $live "have" .ports "want" (fromYamlArray $ports) "key" "containerPort") }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet # a node keeps its name and its disk
metadata:
  name: {{ $name }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-gossip
  {{- if .Values.restore }}
  replicas: 1 # other pods could found an empty mesh first
  {{- else }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  podManagementPolicy: Parallel
  minReadySeconds: {{ int $seconds.minReadySeconds }}
  selector:
    matchLabels: {{- include "meshgw.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "meshgw.labels" . | nindent 8 }}
        {{- include "meshgw.podLabels" (list .Values.podLabels "podLabels") | nindent 8 }}
      {{- with $annotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      enableServiceLinks: false # their variables would begin with MESHGW_
      automountServiceAccountToken: false
      # After preStop, the node drains for 5 s and 30 s, and leaves the mesh.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default (add $seconds.preStopSeconds 60) | int }}
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet # to resolve the Service for gossip
      {{- end }}
      securityContext: {{ include "meshgw.podSecurityContext" . }}
      {{- include "meshgw.placement" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "meshgw.selector" . | nindent 14 }}
      {{- if .Values.restore }}
      initContainers:
        - name: restore
          image: {{ include "meshgw.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [backup, restore, "-", --data-dir, /data, --keyring, /keyring/keyring.json]
          stdin: true
          stdinOnce: true # ends the input when "kubectl attach" has sent the file
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{ include "meshgw.securityContext" . }}
          volumeMounts:
            - {name: keyring, mountPath: /keyring}
            - {name: data, mountPath: /data}
      {{- else if include "meshgw.hasOldImage" . }}
      initContainers:
        - name: keyring # for an image without --initial-keyring
          resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
          image: busybox:1.37
          securityContext: {{ include "meshgw.securityContext" . }}
          command: [sh, -c, "test -s /data/keyring.json || { cp /keyring/keyring.json /data/keyring.json && chmod 600 /data/keyring.json; }"]
          volumeMounts:
            - {name: keyring, mountPath: /keyring}
            - {name: data, mountPath: /data}
      {{- end }}
      containers:
        - name: meshgw
          image: {{ include "meshgw.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [agent]
          env: {{- include "meshgw.env" . | trim | nindent 12 }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports: {{- $ports | nindent 12 }}
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 1, failureThreshold: 120}
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5}
          # A load balancer sends requests to this machine until its own check of it has failed. Until then the pod has to serve and
          # be ready: one that is not gets none of them, and they are lost.
          {{- with int $seconds.preStopSeconds }}
          lifecycle: {preStop: {sleep: {seconds: {{ . }}}}}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{ include "meshgw.securityContext" . }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/meshgw}
            - {name: keyring, mountPath: /keyring}
            {{- if .Values.meshCertificates }}
            - {name: certs, mountPath: /certs}
            {{- end }}
            {{- if .Values.tls }}
            - {name: tls, mountPath: /tls}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}, defaultMode: 0440{{ if not $addresses }}, items: [{key: tokens, path: tokens}]{{ end }}}}
        - {name: keyring, secret: {secretName: {{ include "meshgw.secret" . | quote }}, defaultMode: 0440, items: [{key: keyring.json, path: keyring.json}]}}
        {{- with .Values.meshCertificates }}
        - {name: certs, secret: {secretName: {{ . | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.tls }}
        - {name: tls, secret: {secretName: {{ . | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size | quote }}}}
