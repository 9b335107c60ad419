# Such as registry.example/zkl:TAG. A published chart defaults to the image of its release.
# While this is empty, global.imageRegistry replaces the registry of that image, and of rclone's.
image: ''
# Use an odd number. 1 needs initialMembers: 1.
replicas: 3
# Allows the first start of a cluster. Once that has served, its pods create the ConfigMap
# NAME-begun, and wait for a restore if they lose all volumes. false makes them wait in a new
# namespace too. For a new, empty cluster, delete that ConfigMap.
bootstrap: true
cpu: 500m
# Limits the size of the data.
memory: 1Gi
# 1 if all pods are to run on one node.
minNodes: 3
# Further variables of the servers, such as ZKL_LOG_LEVEL.
env: {}
# For every pod: labels, annotations, imagePullSecrets, nodeSelector, tolerations, affinity,
# priorityClassName, runtimeClassName and dnsConfig. global.imagePullSecrets are added.
pod: {}
# The user and group of every pod. On OpenShift, which assigns them, set null.
userId: 10001
clusterDomain: cluster.local

# The next five cannot change later. To get more space, resize the claims themselves.
# 3, or 1 for a cluster that starts with one replica. It can grow later.
initialMembers: 3
# Default: the release's name, with the suffix -zkl unless it contains zkl.
name: ''
# Default: NAMESPACE.NAME, or NAMESPACE if the name is zkl.
clusterId: ''
# Ten times `memory`: see "How large the disk must be" in docs/operating/run.md.
storage: 10Gi
# Use block volumes. On NFS, SMB or CephFS, a pod whose node was lost does not start until you delete
# its lock file.
storageClass: ''

# The policy, without the callers ops and backup. A service account is a caller with the subject
# system:serviceaccount:NAMESPACE:ACCOUNT. Adding the first one restarts the servers.
# With `helm upgrade --reuse-values`, a caller that you set to null keeps its rights.
policy: {}
# Serves ZooKeeper's protocol, and admits clients without TLS. They have only the rights that the
# policy grants to `anyone`. Connections between servers stay encrypted.
zookeeperWithoutTls: false
# A Secret with the files of `zkl cert cluster`. You then maintain its policy and certificate.
existingSecret: ''
tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it.
  secret: ''
  # A ConfigMap whose ca.crt has the root CAs. Default: the Secret's ca.crt, which changes with the
  # issuer, and may be missing or only an intermediate.
  caConfigMap: ''

backup:
  schedule: 17 2 * * *
  # Space for eight backups.
  storage: 10Gi
  # An rclone path for this cluster alone, such as ':s3:bucket/zkl'. Each backup is copied there.
  remote: ''
  # A Secret with rclone's variables, such as RCLONE_S3_ACCESS_KEY_ID. Its keys are also files in
  # /rclone, so a private CA is the key ca.crt, with RCLONE_CA_CERT=/rclone/ca.crt.
  rcloneSecret: ''
  # Your service account for uploads and downloads, if the cloud grants access to that.
  serviceAccount: ''
  rcloneImage: docker.io/rclone/rclone:1.71.0

restore:
  # While this is set, the servers are stopped, and each upgrade runs the restore.
  #   volume:   a backup on the backup volume
  #   remote:   a backup in backup.remote. All are downloaded to the node's disk, to find the
  #             latest epoch, unless you give file, and --after-token or an --after-epoch above 0
  #   survivor: the data of the pod below
  from: ''
  # Required with from: a new name for each restore, such as its date. The other pods' data moves
  # to /data/zkl.before-NAME.
  setAside: ''
  # The backup's file name. Default: the newest. For survivor, the old data of an earlier restore:
  # zkl.before-NAME or zkl/before-restore-N.
  file: ''
  # The pod that gets the data. Unless it is an initial member, it must be in env.ZKL_MEMBERS.
  pod: 0
  # Flags of `zkl-server restore`, such as [--until, '0x300000a2f']. Quote the values.
  flags: []
  # Stops each Job. Keep this a minute below Helm's --timeout.
  timeoutSeconds: 840

networkPolicy:
  # The servers' policy stays when you turn this off or uninstall. Delete it yourself.
  enabled: false
  # Peers that may reach the servers, such as { namespaceSelector: { matchLabels: { team: shop } } }.
  clients: []
  # Peers that may read the metrics, which are otherwise open to every pod.
  scrapers: []
  # Egress rules, such as { to: [{ ipBlock: { cidr: 192.0.2.1/32 } }], ports: [{ port: 6443 }] }.
  # `kubectl get endpointslice kubernetes -n default` shows the API server's addresses.
  apiServer: []
  # Egress rules for backup.remote.
  remote: []
  # OpenShift's DNS uses port 5353.
  dns:
    - ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]

# For the Prometheus Operator.
monitoring:
  # Also adds the alert ZklCronJobFails for backups, uploads and renewals, which needs
  # kube-state-metrics.
  podMonitor: false
  # The other alerts cover all clusters, so turn them on in one release.
  rules: false
  # The labels that your Prometheus selects.
  labels: {}
  # The URL of zkl's sources, such as https://github.com/OWNER/zkl/blob/main, for the links in the
  # alerts. A published chart defaults to those of its release.
  sourcesUrl: ''
