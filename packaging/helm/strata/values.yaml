# The manual is docs/kubernetes.md in Strata's repository.

# The number of members. Change it with `helm upgrade`, never with `kubectl scale`.
# One or two members cannot replace a lost volume. With `postgres`, one is enough.
replicas: 3

image:
  # No image is published: build one with `make image`, then load or push it.
  repository: localhost/strata
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# More flags for stratad, such as --auto-compaction-retention=1h or --etcd-level=3.6. Flags that
# could split the cluster, such as --force-new-cluster, are refused.
extraArgs: []
# More variables, volumes and mounts for the members, as in a pod. For example, a Secret with JWT
# keys that a flag in extraArgs names.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

tls:
  # Where the certificates come from. A cluster cannot change to or from none.
  #   helm         Helm creates a CA and certificates once, valid for ten years
  #   secrets      the two Secrets below
  #   certManager  cert-manager issues and renews them
  #   none         no TLS: any pod can read and write all keys, and act as a member
  source: helm
  # Both have ca.crt, tls.crt and tls.key. The client's common name must be root.
  memberSecret: ""
  clientSecret: ""
  # Only certificates with this common name may use the peer port.
  memberCommonName: strata-member
  # More DNS names and IP addresses for the members' certificate (helm and certManager).
  extraHosts: []
  # A cert-manager issuer that fills in ca.crt. Empty: the chart creates a CA issuer.
  issuerRef: {}

auth:
  # Creates the user root and enables authentication. Needs TLS.
  # Setting it back to false does not disable authentication.
  enabled: false
  # A Secret with root's password in the key `password`. Empty: root has only its certificate,
  # and cannot log in to the console.
  passwordSecret: ""

# Keeps the data in PostgreSQL instead of on volumes. A release cannot change to or from it.
postgres:
  # Set one of these: postgres://USER@HOST/DATABASE without a password, or a Secret with the URL,
  # which may have one, in the key urlKey.
  url: ""
  urlSecret: ""
  urlKey: url
  # A Secret with the password in the key `password`.
  passwordSecret: ""
  # A Secret with the database's CA in `ca.crt`. It makes sslmode=verify-full the default.
  caSecret: ""
  # The prefix of the tables. Releases with the same database and name serve the same data.
  # Empty: strata.
  name: ""

# Not with `postgres`.
persistence:
  # These two cannot change after installation. An empty class is the cluster's default.
  size: 8Gi
  storageClass: ""
  # What happens to a pod's volume when the StatefulSet shrinks: Retain or Delete.
  # Delete needs pruneMembers. With it, `kubectl scale --replicas=0` destroys all data.
  whenScaled: Retain

# Continuous backup. Its other flags, such as --archive-retention, go into extraArgs.
archive:
  # s3://BUCKET/PREFIX, or file:///PATH with volumeClaim. Empty: nothing is archived.
  url: ""
  # What pods do if all volumes are empty, and the archive has data.
  #   refuse   wait, and log how to restore
  #   restore  restore its latest state
  #   ignore   start as if it were empty; without a url, end the backup of pods that have had one
  bootstrap: refuse
  # An existing ReadWriteMany claim, which is mounted at PATH.
  volumeClaim: ""
  # A Secret with the encryption keys in `key`. Empty: no encryption.
  keySecret: ""
  s3:
    # A Secret with a file like ~/.aws/credentials in `credentials`. Changes need no restart.
    # Empty: the role of `serviceAccount`.
    credentialsSecret: ""
    # Empty: AWS, and us-east-1.
    endpoint: ""
    region: ""
    # auto, path or host.
    addressing: auto
    # A Secret with the endpoint's CA in `ca.crt`. Empty: the public CAs.
    caSecret: ""
    # Server-side encryption: AES256, aws:kms or aws:kms:dsse. Empty: aws:kms with a key, else the
    # bucket's default.
    sse: ""
    # The ID, ARN or alias of a KMS key.
    kmsKeyId: ""
  # A CronJob that runs `stratautl archive verify`. It needs a member's resources, and space for
  # two copies of the database on its node.
  verify:
    enabled: true
    schedule: "17 3 * * *"
  # A new cluster starts with the data of this archive. One that has run ignores it.
  restore:
    # It is opened with the settings above. Empty: the cluster starts empty.
    url: ""
    # Flags of `stratautl archive restore`, such as --to=REVISION. Empty: the latest point.
    extraArgs: []

# A new cluster starts with the data of this snapshot, from `etcdctl snapshot save`.
snapshot:
  # An existing claim, which all members mount until the next upgrade, and the file's path in it.
  volumeClaim: ""
  path: ""
  # For a copy of etcd's db file, which has no checksum.
  skipHashCheck: false
  # By default the revision jumps ahead, so that clients that watch read everything again.
  keepRevision: false

# Rebuilds the cluster from one volume, after a loss of quorum or from a copy. Writes that the
# volume lacks are lost.
recovery:
  # Its pod, such as strata-1.
  member: ""
  # Any word, such as today's date. Each takes effect once.
  id: ""
  # The pod waits if another pod's volume has later writes. This gives them up.
  discardLaterCommits: false
  # By default the revision jumps ahead, so that clients that watch read everything again.
  keepRevision: false

# Whether to run the Job that replaces outdated pods while there is no quorum. It needs a Role.
#   auto    in an upgrade that finds no majority of the pods ready
#   always  at every change, for tools that cannot read the cluster, such as Argo CD
#   never
repair: auto

# For the members and the verification. With IRSA or EKS Pod Identity, its role gives access to S3.
serviceAccount:
  create: false
  # Empty: the StatefulSet's name if it is created, else the namespace's default account.
  name: ""
  annotations: {}

# Admits only members to the peer port. The lists have the form of a NetworkPolicy's `from`. By
# default they admit the pods of this namespace; an empty list admits no other pod.
networkPolicy:
  enabled: false
  clients:
    - podSelector: {}
  metrics:
    - podSelector: {}

# Runs the hook that removes surplus members when `replicas` shrinks.
pruneMembers: true

# required: one member per node; preferred: on different nodes if possible; none.
antiAffinity: preferred
nodeAffinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

# stratad sizes its buffers by the memory limit, if there is one.
resources:
  requests:
    cpu: 100m
    memory: 256Mi

# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
podLabels: {}

service:
  type: ClusterIP
  annotations: {}

clusterDomain: cluster.local

# Both objects need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  # The alerts cover every Strata cluster that Prometheus scrapes: enable them in one release.
  alerts: false
  # The labels by which your Prometheus selects these objects.
  labels: {}
