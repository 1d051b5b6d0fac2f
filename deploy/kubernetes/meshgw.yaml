# The nodes of one region, in the namespace of kubectl's choice; docs/helm.md has the steps. For another region, change
# `region`, `join` and the token name kubernetes-eu in the ConfigMap. The mesh knows a controller by that name, so each
# cluster needs its own. This file needs Kubernetes 1.30, and passes the Pod Security Standard `restricted`.
apiVersion: v1
kind: ConfigMap
metadata: {name: meshgw, labels: {app: meshgw}}
data:
  region: eu
  join: meshgw-gossip # and a name for each other region, with commas
  tokens: |
    ops write ${MESHGW_TOKEN}
    # kubernetes-eu source ${MESHGW_KUBERNETES_TOKEN} # for gateway-api.yaml, with the variable below; name it kubernetes-REGION
---
# How nodes find each other, before they are ready, too.
apiVersion: v1
kind: Service
metadata: {name: meshgw-gossip, labels: {app: meshgw}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: meshgw}
  ports:
    - {name: gossip, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
    - {name: mesh, port: 7443}
    - {name: admin, port: 9901}
---
# The admin API of the nodes that are ready. A pod that has not joined the mesh is not among them.
apiVersion: v1
kind: Service
metadata: {name: meshgw-admin, labels: {app: meshgw}}
spec:
  clusterIP: None
  selector: {app: meshgw}
  ports:
    - {name: api, port: 9901}
---
apiVersion: v1
kind: Service
metadata: {name: meshgw, labels: {app: meshgw}}
spec:
  type: LoadBalancer
  ipFamilyPolicy: PreferDualStack # IPv4, IPv6 or both, as the cluster has them
  externalTrafficPolicy: Local # keeps the client's address
  selector: {app: meshgw}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: meshgw, labels: {app: meshgw}}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: meshgw}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: meshgw, labels: {app: meshgw}}
spec:
  serviceName: meshgw-gossip
  replicas: 2
  podManagementPolicy: Parallel
  minReadySeconds: 30 # as long as load balancers take to find a machine well again, before the next pod goes
  selector: {matchLabels: {app: meshgw}}
  template:
    metadata: {labels: {app: meshgw}}
    spec:
      enableServiceLinks: false # their variables would begin with MESHGW_
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 90 # 30 s of preStop; then it drains by itself, 5 s and 30 s, and leaves the mesh
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: meshgw}}}
      containers:
        - name: meshgw
          image: ghcr.io/meshgw/meshgw:latest # name a version in production
          args: [agent]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MESHGW_REGION, valueFrom: {configMapKeyRef: {name: meshgw, key: region}}}
            - {name: MESHGW_JOIN, valueFrom: {configMapKeyRef: {name: meshgw, key: join}}}
            - {name: MESHGW_TOKEN, valueFrom: {secretKeyRef: {name: meshgw, key: token}}}
            - {name: MESHGW_RPC_AUTH, valueFrom: {secretKeyRef: {name: meshgw, key: token}}}
            - {name: SERF_RPC_AUTH, value: $(MESHGW_RPC_AUTH)} # for the serf command
            # - {name: MESHGW_KUBERNETES_TOKEN, valueFrom: {secretKeyRef: {name: meshgw-kubernetes, key: token}}}
            - {name: MESHGW_NODE, value: $(MESHGW_REGION)-$(POD_NAME)} # eu-meshgw-0, also in its certificate
            - {name: MESHGW_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: MESHGW_PROFILE, value: wan}
            - {name: MESHGW_DATA_DIR, value: /data}
            - {name: MESHGW_KEYRING, value: /data/keyring.json}
            - {name: MESHGW_INITIAL_KEYRING, value: /keyring/keyring.json}
            - {name: MESHGW_ADMIN, value: ":9901"} # for probes, which come from outside the pod
            - {name: MESHGW_ADMIN_TOKENS, value: /etc/meshgw/tokens}
            - {name: MESHGW_ADMIN_NO_TLS_WARNING, value: "true"}
            - {name: MESHGW_WATCH_CERTIFICATES, value: "true"}
            - {name: MESHGW_MESH_CA, value: /certs/mesh-ca.pem}
            - {name: MESHGW_MESH_CERT, value: /certs/$(MESHGW_NODE).pem}
            - {name: MESHGW_MESH_KEY, value: /certs/$(MESHGW_NODE)-key.pem}
          ports:
            - {name: http, containerPort: 8080}
            - {name: mesh, containerPort: 7443}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: admin, containerPort: 9901}
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 1, failureThreshold: 120}
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5}
          # A load balancer sends requests to this machine until its own check of it has failed. Until then the pod has to serve and
          # be ready: one that is not gets none of them, and they are lost.
          lifecycle: {preStop: {sleep: {seconds: 30}}}
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/meshgw}
            - {name: keyring, mountPath: /keyring}
            - {name: certs, mountPath: /certs}
      volumes:
        - {name: config, configMap: {name: meshgw, defaultMode: 0440, items: [{key: tokens, path: tokens}]}}
        - {name: keyring, secret: {secretName: meshgw, defaultMode: 0440, items: [{key: keyring.json, path: keyring.json}]}}
        - {name: certs, secret: {secretName: meshgw-certs, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
