# Region of these nodes. One release of the chart is one region.
region: eu
replicas: 2

image:
  repository: ghcr.io/meshgw/meshgw
  tag: "" # the chart's version of meshgw
  pullPolicy: IfNotPresent

# Nodes of other regions to join: HOST, HOST:PORT or dnssrv+NAME.
join: []

# Pods with empty volumes wait for the mesh, and never start a new one. Set it once the mesh is running.
joinOnly: false

# Starts only the first pod, which waits for a backup on the standard input of its init container "restore".
restore: false

# A secret with keyring.json (the gossip key, the same in all regions) and token (for commands and
# the admin API). Empty: a job makes one before the installation, if there is none. It stays when the
# release is deleted. A node copies the key to its empty volume, so update the secret after a rotation.
secret: ""

# A secret with mesh-ca.pem, and NODE.pem and NODE-key.pem for each node, as `meshgw cert` makes them.
# Nodes are named REGION-POD, for example eu-meshgw-0. Regions need it to take over for each other.
meshCertificates: ""

# A load balancer for each node, for clusters that cannot reach each other's pods. The load balancers need fixed IP
# addresses, and must carry TCP and UDP on one port. This needs meshCertificates.
meshServices:
  nodes: [] # one entry for each pod, in order, such as {ip: 203.0.113.10, annotations: {}}
  loadBalancerClass: ""
  loadBalancerSourceRanges: [] # must include the addresses from which the nodes of all clusters connect

# A secret with tls.crt and tls.key, to serve HTTPS at port 443. For automatic certificates, set
# settings.MESHGW_TLS to auto instead.
tls: ""

# Also serve HTTP/3 at UDP port 443, and at the HTTPS ports of Gateways and Ingresses. The load balancers must support
# TCP and UDP on one port.
http3: false

# The revision that is being installed with "helm upgrade --force". The chart asks for it if a patch would damage a port.
forceRevision: 0

service:
  type: LoadBalancer
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  extraPorts: [] # such as {name: postgres, port: 5432, targetPort: 5432}

metrics:
  enabled: false # adds a token with the role read for Prometheus, in the secret NAME-metrics
  secret: "" # your own secret with that token, under the key token
  serviceMonitor:
    enabled: false # for the Prometheus Operator; it also adds the token
    labels: {}
    interval: ""
    scrapeTimeout: ""
    relabelings: [] # for the nodes, not for the controller
    metricRelabelings: []

# The Gateway API: a controller reads Gateways and their routes, and tells the nodes. The cluster needs the
# API's definitions.
kubernetes:
  enabled: false
  replicas: 2 # one works, the others wait for its end
  image: "" # REPOSITORY; default is that of the nodes with -kubernetes at its end
  controllerName: meshgw.github.io/gateway # of its GatewayClasses; each release in a cluster needs its own
  installPolicyDefinition: true # false if another release has installed the definition of Policy
  service: {} # type, externalTrafficPolicy, loadBalancerClass, loadBalancerSourceRanges and annotations of the generated Services
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 1Gi}
  podLabels: {}
  podAnnotations: {}
  sharedNamespaces: [] # the namespaces whose annotated Services fail over between clusters, or ["*"] for all
  localServices: "" # the cluster's domain, such as cluster.local: each Gateway gets a Service in its own namespace, too
  ingress:
    class: "" # NAME,... of the classes whose Ingresses are served as by ingress-nginx, such as nginx; empty = none
    config: "" # NAMESPACE/NAME of the ConfigMap of ingress-nginx
    withoutClass: false # also serve Ingresses that name no class
    defaultCertificate: "" # NAMESPACE/NAME of the TLS Secret for hosts without a certificate
    defaultBackend: "" # NAMESPACE/NAME of the Service for custom-http-errors and for requests that no Ingress matches
    sslPassthrough: false # as --enable-ssl-passthrough of ingress-nginx
    tcpServices: "" # NAMESPACE/NAME of the ConfigMap that maps TCP ports of the load balancer to Services
    service: {} # as kubernetes.service, and loadBalancerIP, for the Service of these classes
    separate: [] # classes with a load balancer of their own: {class, config, defaultCertificate, defaultBackend, sslPassthrough, tcpServices, service}
    publishStatus: false # only after ingress-nginx has ended, or both write the address

# More settings, by the variables that `meshgw agent --help` names, for example MESHGW_TENANT_HEADER: x-tenant.
# They replace the chart's own choices.
settings: {}

# Additions to the nodes' pods, in the form that Kubernetes uses.
extraEnv: [] # such as {name: MESHGW_ACME_KEY, valueFrom: {secretKeyRef: {name: acme, key: key}}}
extraEnvFrom: [] # such as {secretRef: {name: otel}}
extraVolumes: []
extraVolumeMounts: []
extraPorts: [] # such as {name: postgres, containerPort: 5432}

# Run the nodes in the network of their machines, for clusters whose pod networks are not routed to each other.
hostNetwork: false

# A stopping pod keeps serving for preStopSeconds, until the load balancer has noticed. A new pod must be ready for
# minReadySeconds before the next pod stops.
preStopSeconds: 30
minReadySeconds: 30
terminationGracePeriodSeconds: 0 # 0 means preStopSeconds and one minute

storage:
  size: 1Gi
  className: "" # the cluster's default

resources:
  requests: {cpu: 500m, memory: 256Mi}
  limits: {memory: 1Gi}

# For all pods of the chart. Set a key to null to remove it, as OpenShift needs for the user and the groups.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
imagePullSecrets: []
