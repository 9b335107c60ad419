{{- $name := include "zkl.name" . -}}
# A headless Service for the DNS names of the servers, which must resolve before a pod is ready
# and while it terminates.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app.kubernetes.io/name: {{ $name }} }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: zkl, port: 7001 }
    - { name: admin, port: 7070 }
---
{{- $isLarge := ge (int .Values.replicas) 5 }}
{{- if $isLarge }}
# A node may have two servers. A quarter is rounded up, to two of five, and is a minority at any
# size, even after `kubectl scale`. Kubernetes would refuse minAvailable in an adopted budget,
# which keeps its maxUnavailable.
{{- else }}
# A node drain evicts one server at a time, and only while the others are ready.
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: {{ if $isLarge }}25%{{ else }}1{{ end }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
---
# The preStop hook reads the StatefulSet, to distinguish a scale-down from a restart. The startup
# probe creates one ConfigMap.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get] }
  - { apiGroups: [''], resources: [configmaps], resourceNames: [{{ $name }}-begun], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- if .Values.restore.from }}
  # Argo CD does not compare hooks, so it would miss a change of these values.
  annotations: { checksum/restore: {{ toJson .Values.restore | sha256sum | quote }} }
  {{- end }}
spec:
  serviceName: {{ $name }}
  # Start with the pods in ZKL_MEMBERS, and scale afterwards. `kubectl apply` scales to this number.
  replicas: {{ if .Values.restore.from }}0{{ else }}{{ .Values.replicas }}{{ end }}
  # Start all pods at once: the first cannot become ready without a quorum.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    metadata:
      {{- include "zkl.podMetadata" (list . $name) | nindent 6 }}
    spec:
      # Service variables would start with ZKL_, like the server's options.
      enableServiceLinks: false
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      # The hook's --wait, plus 30 s for the server to stop. Both normally take a second or two.
      terminationGracePeriodSeconds: 300
      {{- include "zkl.pod" . | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
        - maxSkew: 1
          # Each server gets its own node. To try zkl on fewer nodes, set this to 1.
          minDomains: {{ .Values.minNodes }}
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
      containers:
        - name: {{ $name }}
          image: {{ include "zkl.image" . }}
          envFrom:
            - configMapRef: { name: {{ $name }}-defaults }
          env:
            {{- include "zkl.env" . | nindent 12 }}
            # Overrides the default once the cluster has served. The pods can write this ConfigMap,
            # so it must not set other variables.
            - name: ZKL_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-begun, key: ZKL_INITIAL_CLUSTER_STATE, optional: true }
            {{- if include "zkl.hasOneMember" . }}
            # Lets the first pod accept other members without a restart.
            - { name: ZKL_RESTARTS_AS_EXISTING, value: '1' }
            {{- end }}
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
            requests: { cpu: {{ .Values.cpu }}, memory: {{ .Values.memory }} }
            limits: { memory: {{ .Values.memory }} }
          {{- include "zkl.restricted" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - name: secrets
          {{- include "zkl.secrets" . | nindent 10 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- if eq (int .Values.initialMembers) 1 }}
        # Kubernetes refuses any change here, and so a change of the initial members, with which a
        # pod could start a second cluster.
        annotations: { zkl/initial-members: '1' }
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: {{ .Values.storage }} }
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-defaults
  labels: { app.kubernetes.io/name: {{ $name }} }
data:
  # `unanimous` starts a new cluster when all initial members are running and empty. With `existing`,
  # they wait for a restore.
  ZKL_INITIAL_CLUSTER_STATE: {{ if include "zkl.mayBootstrap" . }}unanimous{{ else }}existing{{ end }}
