# The controller for the Gateway API, beside the nodes of meshgw.yaml in the namespace meshgw; docs/kubernetes.md has the steps.
# It passes the Pod Security Standard `restricted`.
apiVersion: v1
kind: ServiceAccount
metadata: {name: meshgw-kubernetes, namespace: meshgw}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: meshgw-kubernetes}
rules:
  - {apiGroups: [""], resources: [services, secrets, configmaps, namespaces], verbs: [list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses, gateways, listenersets, httproutes, grpcroutes, tcproutes, tlsroutes, backendtlspolicies, referencegrants], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses/status, gateways/status, listenersets/status, httproutes/status, grpcroutes/status, tcproutes/status, tlsroutes/status, backendtlspolicies/status], verbs: [update]}
  - {apiGroups: [meshgw.github.io], resources: [policies], verbs: [list, watch]}
  - {apiGroups: [meshgw.github.io], resources: [policies/status], verbs: [update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: meshgw-kubernetes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: meshgw-kubernetes}
subjects:
  - {kind: ServiceAccount, name: meshgw-kubernetes, namespace: meshgw}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: meshgw-kubernetes, namespace: meshgw}
rules:
  - {apiGroups: [""], resources: [services], verbs: [create, patch, delete]} # the load balancers of Gateways
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]} # of the copy that works
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [meshgw-kubernetes], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: meshgw-kubernetes, namespace: meshgw}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: meshgw-kubernetes}
subjects:
  - {kind: ServiceAccount, name: meshgw-kubernetes, namespace: meshgw}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: meshgw-kubernetes, namespace: meshgw}
spec:
  replicas: 2 # one works, the other waits for its end
  selector: {matchLabels: {app: meshgw-kubernetes}}
  template:
    metadata: {labels: {app: meshgw-kubernetes}}
    spec:
      enableServiceLinks: false
      serviceAccountName: meshgw-kubernetes
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: controller
          image: ghcr.io/meshgw/meshgw-kubernetes:latest # name a version in production
          args:
            - --admin=http://meshgw-admin:9901
            - --namespace=meshgw
            - --nodes=app=meshgw
            - --metrics=:9902
            # - --local-services=cluster.local # with local-services.yaml: Gateways get a Service in their namespace, too
            # - --shared-namespaces=shop # annotated Services of these namespaces fail over between clusters
            # - --ingress-class=nginx # with ingress.yaml: serves Ingresses, too
          ports: [{name: metrics, containerPort: 9902}]
          livenessProbe: {httpGet: {path: /healthz, port: metrics}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 5}
          env:
            - {name: MESHGW_TOKEN, valueFrom: {secretKeyRef: {name: meshgw-kubernetes, key: token}}}
          resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 1Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
