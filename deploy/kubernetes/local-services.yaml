# What the controller of gateway-api.yaml may do besides, with --local-services: it gives each Gateway a Service in the Gateway's namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: meshgw-local-services}
rules:
  - {apiGroups: [""], resources: [services], verbs: [create, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: meshgw-local-services}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: meshgw-local-services}
subjects:
  - {kind: ServiceAccount, name: meshgw-kubernetes, namespace: meshgw}
