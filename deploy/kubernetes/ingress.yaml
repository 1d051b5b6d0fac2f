# What the controller of gateway-api.yaml may do besides, to serve Ingresses; docs/ingress.md has the steps.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: meshgw-ingress}
rules:
  - {apiGroups: [networking.k8s.io], resources: [ingresses, ingressclasses], verbs: [list, watch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list, watch]} # annotations refer to them
  - {apiGroups: [""], resources: [events], verbs: [create]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update]} # for --publish-status
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: meshgw-ingress}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: meshgw-ingress}
subjects:
  - {kind: ServiceAccount, name: meshgw-kubernetes, namespace: meshgw}
