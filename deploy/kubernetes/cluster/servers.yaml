# Generated from the chart by deploy/helm/render.sh. You can edit your own copy.
# A node drain evicts one server at a time, and only while the others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zkl
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: zkl }
---
# The preStop hook reads the StatefulSet, to distinguish a scale-down from a restart. The startup
# probe creates one ConfigMap.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: zkl
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zkl-defaults
  labels: { app.kubernetes.io/name: zkl }
data:
  # `unanimous` starts a new cluster when all initial members are running and empty. With `existing`,
  # they wait for a restore.
  ZKL_INITIAL_CLUSTER_STATE: unanimous
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: zkl
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [zkl], verbs: [get] }
  - { apiGroups: [''], resources: [configmaps], resourceNames: [zkl-begun], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: zkl
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: zkl }
subjects:
  - { kind: ServiceAccount, name: zkl }
---
# A headless Service for the DNS names of the servers, which must resolve before a pod is ready
# and while it terminates.
apiVersion: v1
kind: Service
metadata:
  name: zkl
  labels: { app.kubernetes.io/name: zkl }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: zkl }
  ports:
    - { name: zkl, port: 7001 }
    - { name: admin, port: 7070 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zkl
spec:
  serviceName: zkl
  # Start with the pods in ZKL_MEMBERS, and scale afterwards. `kubectl apply` scales to this number.
  replicas: 3
  # Start all pods at once: the first cannot become ready without a quorum.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: zkl }
  template:
    metadata:
      labels: { app.kubernetes.io/name: zkl }
    spec:
      # Service variables would start with ZKL_, like the server's options.
      enableServiceLinks: false
      serviceAccountName: zkl
      automountServiceAccountToken: true
      # The hook's --wait, plus 30 s for the server to stop. Both normally take a second or two.
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: zkl }
        - maxSkew: 1
          # Each server gets its own node. To try zkl on fewer nodes, set this to 1.
          minDomains: 3
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app.kubernetes.io/name: zkl }
      containers:
        - name: zkl
          image: zkl
          envFrom:
            - configMapRef: { name: zkl-defaults }
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # A distinct cluster id, because a stale pod IP may reach a cluster in another
            # namespace.
            - { name: ZKL_CLUSTER_ID, value: $(NAMESPACE) }
            # The initial members. Further pods join through them, so scaling needs no change here.
            - name: ZKL_MEMBERS
              value: >-
                1=zkl-0.zkl.$(NAMESPACE).svc:7001,
                2=zkl-1.zkl.$(NAMESPACE).svc:7001,
                3=zkl-2.zkl.$(NAMESPACE).svc:7001
            # For an initial member, this must equal its address in ZKL_MEMBERS.
            - name: ZKL_ADVERTISE
              value: $(POD_NAME).zkl.$(NAMESPACE).svc:7001
            # Use the id of the member whose host starts with this pod's name, if there is one.
            - { name: ZKL_SERVER_ID, value: hostname }
            - { name: ZKL_ADMIN_ADDRESS, value: '*:7070' }
            - { name: ZKL_PEER_SECRET_FILE, value: /secrets/peer.secret }
            - { name: ZKL_TLS_MODE, value: required }
            - { name: ZKL_TLS_PEERS, value: required }
            - { name: ZKL_TLS_CERT_FILE, value: /secrets/server.pem }
            - { name: ZKL_TLS_KEY_FILE, value: /secrets/server.key }
            - { name: ZKL_TLS_CA_FILE, value: /secrets/ca.pem }
            - { name: ZKL_AUTH_POLICY_FILE, value: /secrets/policy.yaml }
            - { name: ZKL_REQUIRE_POLICY, value: 'true' }
            # For the hook, which needs the right `operate`, and `kubectl exec zkl-0 -- zkl status`.
            - { name: ZKL_CA_FILE, value: /secrets/ca.pem }
            - { name: ZKL_TOKEN_FILE, value: /secrets/ops.token }
            # Overrides the default once the cluster has served. The pods can write this ConfigMap,
            # so it must not set other variables.
            - name: ZKL_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef: { name: zkl-begun, key: ZKL_INITIAL_CLUSTER_STATE, optional: true }
          lifecycle:
            # In a scale-down, this keeps the server running until it is removed from the cluster.
            preStop:
              exec:
                command: [zkl, kubernetes, pre-stop, --wait, 270s]
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - { name: zkl, containerPort: 7001 }
            - { name: admin, containerPort: 7070 }
          # Creates the ConfigMap above once the server is ready, so no pod is ready without it.
          startupProbe:
            exec:
              command: [sh, -c, 'test "$ZKL_INITIAL_CLUSTER_STATE" = existing || exec zkl kubernetes startup-probe']
            periodSeconds: 2
            # The command waits up to 35 s for admission webhooks.
            timeoutSeconds: 45
            # A restart would not help a pod that waits for the others.
            failureThreshold: 1000000
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # No CPU limit: a throttled leader misses heartbeats and loses leadership.
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - name: secrets
          secret: { secretName: zkl }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
