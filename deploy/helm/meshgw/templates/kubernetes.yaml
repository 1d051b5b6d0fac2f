{{- /* The controller for the Gateway API. Nodes face the internet, so it has pods and rights of its own. */}}
{{- if .Values.kubernetes.enabled }}
{{- $name := printf "%s-kubernetes" (include "meshgw.name" .) }}
{{- $clusterRole := printf "%s-%s" .Release.Namespace $name }}
{{- $controller := .Values.kubernetes.controllerName | default "meshgw.github.io/gateway" }}
{{- /* The controller derives the name of its Lease in the same way. */}}
{{- $lease := eq $controller "meshgw.github.io/gateway" | ternary "meshgw-kubernetes" (printf "meshgw-kubernetes-%s" (sha256sum $controller | trunc 8)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterRole }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [services, secrets, configmaps, namespaces], verbs: [list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses, gateways, listenersets, httproutes, grpcroutes, tcproutes, tlsroutes, backendtlspolicies, referencegrants], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses/status, gateways/status, listenersets/status, httproutes/status, grpcroutes/status, tcproutes/status, tlsroutes/status, backendtlspolicies/status], verbs: [update]}
  - {apiGroups: [meshgw.github.io], resources: [policies], verbs: [list, watch]}
  - {apiGroups: [meshgw.github.io], resources: [policies/status], verbs: [update]}
  {{- if .Values.kubernetes.localServices }}
  - {apiGroups: [""], resources: [services], verbs: [create, patch, delete]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterRole }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $clusterRole | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name | quote }}, namespace: {{ .Release.Namespace | quote }}}
{{- if or .Values.kubernetes.ingress.class .Values.kubernetes.ingress.separate }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterRole }}-ingress
  labels: {{- include "meshgw.labels" . | nindent 4 }}
rules:
  - {apiGroups: [networking.k8s.io], resources: [ingresses, ingressclasses], verbs: [list, watch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list, watch]} # annotations refer to them
  - {apiGroups: [""], resources: [events], verbs: [create]}
  {{- if .Values.kubernetes.ingress.publishStatus }}
  - {apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterRole }}-ingress
  labels: {{- include "meshgw.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ printf "%s-ingress" $clusterRole | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name | quote }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [services], verbs: [create, patch, delete]} # the load balancers of Gateways
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]} # of the copy that works
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{ $lease | quote }}], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name | quote }}, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "meshgw.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.kubernetes.replicas }}
  selector:
    matchLabels: {app.kubernetes.io/name: meshgw-kubernetes, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: meshgw-kubernetes
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
        {{- include "meshgw.podLabels" (list .Values.kubernetes.podLabels "kubernetes.podLabels") | nindent 8 }}
      {{- with .Values.kubernetes.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      enableServiceLinks: false
      serviceAccountName: {{ $name }}
      securityContext: {{ include "meshgw.podSecurityContext" . }}
      {{- include "meshgw.placement" . | nindent 6 }}
      containers:
        - name: controller
          image: {{ printf "%s:%s" (.Values.kubernetes.image | default (printf "%s-kubernetes" .Values.image.repository)) (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --admin=http://{{ include "meshgw.name" . }}-admin:9901
            - --namespace={{ .Release.Namespace }}
            - --nodes=app.kubernetes.io/name=meshgw,app.kubernetes.io/instance={{ .Release.Name }}
            - --metrics=:9902
            - {{ printf "--controller-name=%s" $controller | quote }}
            {{- if .Values.http3 }}
            - --http3
            {{- end }}
            {{- with .Values.kubernetes.service }}
            - {{ printf "--service=%s" (toJson .) | quote }}
            {{- end }}
            {{- with .Values.kubernetes.sharedNamespaces }}
            - {{ printf "--shared-namespaces=%s" (join "," .) | quote }}
            {{- end }}
            {{- with .Values.kubernetes.localServices }}
            - {{ printf "--local-services=%s" . | quote }}
            {{- end }}
            {{- with .Values.kubernetes.ingress }}
            {{- if .class }}
            - {{ printf "--ingress-class=%s" .class | quote }}
            {{- if .config }}
            - {{ printf "--ingress-config=%s" .config | quote }}
            {{- end }}
            {{- if .withoutClass }}
            - --watch-ingress-without-class
            {{- end }}
            {{- if .defaultCertificate }}
            - {{ printf "--default-ssl-certificate=%s" .defaultCertificate | quote }}
            {{- end }}
            {{- if .defaultBackend }}
            - {{ printf "--default-backend-service=%s" .defaultBackend | quote }}
            {{- end }}
            {{- if .sslPassthrough }}
            - --enable-ssl-passthrough
            {{- end }}
            {{- if .tcpServices }}
            - {{ printf "--tcp-services-configmap=%s" .tcpServices | quote }}
            {{- end }}
            {{- with .service }}
            - {{ printf "--ingress-service=%s" (toJson .) | quote }}
            {{- end }}
            {{- end }}
            {{- range .separate }}
            - {{ printf "--separate-ingress=%s" (toJson .) | quote }}
            {{- end }}
            {{- if and .publishStatus (or .class .separate) }}
            - --publish-status
            {{- end }}
            {{- end }}
          ports: [{name: metrics, containerPort: 9902}]
          livenessProbe: {httpGet: {path: /healthz, port: metrics}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
          env:
            - {name: MESHGW_TOKEN, valueFrom: {secretKeyRef: {name: {{ $name | quote }}, key: token}}}
          {{- with .Values.kubernetes.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- else }}
          resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 1Gi}}
          {{- end }}
          securityContext: {{ include "meshgw.securityContext" . }}
{{- end }}
