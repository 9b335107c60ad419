{{- /* Rules between values, which the schema could not explain. This file renders nothing. */ -}}
{{- if not (include "zkl.image" .) }}
{{- fail "Set image to the image that you have built and pushed." }}
{{- end }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,42}[a-z0-9])?$" (include "zkl.name" .)) }}
{{- fail "Set name to at most 44 lowercase letters, digits and hyphens, starting with a letter." }}
{{- end }}
{{- if gt (len (include "zkl.clusterId" .)) 64 }}
{{- fail "Set clusterId: its default, NAMESPACE.NAME, has more than 64 characters." }}
{{- end }}
{{- if hasKey .Values.env "ZKL_INITIAL_CLUSTER_STATE" }}
{{- fail "Set bootstrap instead of env.ZKL_INITIAL_CLUSTER_STATE." }}
{{- end }}
{{- /* An older image lacks the startup probe's command, so its pods would never become ready. */}}
{{- with include "zkl.releaseOf" (include "zkl.image" .) }}
{{- if and (semverCompare "<0.14.0" .) (include "zkl.mayBootstrap" $) }}
{{- fail (printf "The startup probe needs zkl 0.14 or later, but image is of %s. Change image, or set bootstrap: false to run that release in an existing cluster." .) }}
{{- end }}
{{- end }}
{{- if and .Values.existingSecret .Values.policy }}
{{- fail "The chart never writes to existingSecret. Move policy to that Secret's policy.yaml." }}
{{- end }}
{{- if and .Values.tls.caConfigMap (not .Values.tls.secret) }}
{{- fail "tls.caConfigMap needs tls.secret." }}
{{- end }}
{{- if has .Values.tls.secret (list (include "zkl.name" .) (print (include "zkl.name" .) "-authority")) }}
{{- fail "Give tls.secret another name: this one is reserved for the cluster's own Secret." }}
{{- end }}
{{- range $key, $_ := pick .Values.env "ZKL_DATA_DIR" "ZKL_DATA_FOLDER" }}
{{- fail (printf "Remove env.%s: the data must stay in /data/zkl, on the volume." $key) }}
{{- end }}
{{- if hasKey (default dict (.Values.pod).labels) "app.kubernetes.io/name" }}
{{- fail "Remove app.kubernetes.io/name from pod.labels: the chart selects its pods by this label." }}
{{- end }}
{{- /* The schema's message would print the token. */}}
{{- range $name, $caller := .Values.policy.callers }}
{{- range kindIs "slice" $caller.token | ternary $caller.token (compact (list $caller.token)) }}
{{- if not (regexMatch "^sha256:[0-9a-f]{64}$" (toString .)) }}
{{- fail (printf "Set policy.callers.%s.token to the hash that `zkl auth token` prints." $name) }}
{{- end }}
{{- end }}
{{- end }}

{{- $startsAlone := eq (int .Values.initialMembers) 1 }}
{{- if and (eq (int .Values.replicas) 1) (not $startsAlone) }}
{{- fail "replicas: 1 needs initialMembers: 1, which is for a new cluster only. A cluster that began with three pods keeps at least three." }}
{{- end }}
{{- if and $startsAlone (gt (int .Values.replicas) 1) (include "zkl.mayBootstrap" .) }}
{{- fail "With initialMembers: 1, install one replica, and add the others with bootstrap: false. The first pod would otherwise start a second cluster after losing its volume." }}
{{- end }}

{{- if .Values.zookeeperWithoutTls }}
{{- if eq (toString .Values.policy.enforce) "false" }}
{{- fail "zookeeperWithoutTls with policy.enforce: false would give clients without TLS all rights. Enforce the policy, with grants to anyone." }}
{{- end }}
{{- if eq (toString .Values.env.ZKL_TLS_CLIENT_CERTIFICATES | trim | lower) "required" }}
{{- fail "zookeeperWithoutTls admits clients without a certificate. Remove it, or env.ZKL_TLS_CLIENT_CERTIFICATES." }}
{{- end }}
{{- end }}

{{- with .Values.restore }}
{{- if and .from (ge (int .pod) (int $.Values.replicas)) }}
{{- fail "restore.pod must be less than replicas, or the restored server never starts." }}
{{- end }}
{{- if and (eq .from "remote") (not $.Values.backup.remote) }}
{{- fail "restore.from: remote needs backup.remote." }}
{{- end }}
{{- if and (eq .from "survivor") .file (not (regexMatch "^zkl(\\.before-[\\w.-]+|/before-restore-[0-9]+)$" .file)) }}
{{- fail "restore.from: survivor reads no backup. Remove restore.file, or name old data: zkl.before-NAME or zkl/before-restore-N." }}
{{- end }}
{{- if and (ne .from "survivor") (contains "/" (toString .file)) }}
{{- fail "Set restore.file to the name of a backup, without a directory." }}
{{- end }}
{{- /* The restore would refuse or misread such a number only after the servers have stopped. */}}
{{- $previous := "" }}
{{- range $word := ternary .flags (list) (not (empty .from)) }}
{{- if and (eq $previous "--until") (not (kindIs "string" $word)) }}
{{- fail "Quote the value of --until in restore.flags, as in [--until, '0x300000a2f']. YAML has read it as a number, but --until needs a time or a hexadecimal zxid." }}
{{- end }}
{{- if and (kindIs "float64" $word) (ge (float64 $word) 9007199254740992.0) }}
{{- fail (printf "Quote the value of %s in restore.flags. YAML has read it as a number, which may have lost its last digits." $previous) }}
{{- end }}
{{- $previous = toString $word }}
{{- end }}
{{- if and .from (not .setAside) }}
{{- fail "restore.from needs restore.setAside. Set it to a new name, such as today's date: the other pods' data moves to /data/zkl.before-NAME, so do not delete their claims." }}
{{- end }}
{{- if and .from $startsAlone (gt (int .pod) 0) (not $.Values.env.ZKL_MEMBERS) }}
{{- fail "With initialMembers: 1, restore.pod must be 0, or be listed in env.ZKL_MEMBERS." }}
{{- end }}
{{- end }}

{{- with .Values.networkPolicy }}
{{- if and .enabled (not .apiServer) }}
{{- fail "Set networkPolicy.apiServer: the Jobs and the servers' pods need the Kubernetes API." }}
{{- end }}
{{- if and .enabled $.Values.monitoring.podMonitor (not .scrapers) }}
{{- fail "Set networkPolicy.scrapers, so that Prometheus can read the metrics." }}
{{- end }}
{{- if and .enabled $.Values.backup.remote (not .remote) }}
{{- fail "Set networkPolicy.remote, so that backups can reach backup.remote." }}
{{- end }}
{{- end }}
