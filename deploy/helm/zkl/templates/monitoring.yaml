{{- $name := include "zkl.name" . -}}
{{- /* The start of each runbook_url. */ -}}
{{- $sources := "" -}}
{{- with .Values.monitoring.sourcesUrl | default (index .Chart.Annotations "sources") }}
{{- $sources = print (trimSuffix "/" .) "/" }}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: {{ $name }}, labels: {{ toJson .Values.monitoring.labels }} }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  podMetricsEndpoints:
    # ZklScrapeFails needs this job, whatever the cluster's name.
    - { port: admin, interval: 15s, relabelings: [{ action: replace, targetLabel: job, replacement: zkl }] }
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ $name }}, labels: {{ toJson .Values.monitoring.labels }} }
spec:
  {{- .Files.Get "files/alerts.yaml" | replace "runbook_url: '" (print "runbook_url: '" $sources) | nindent 2 }}
{{- end }}
{{- if and .Values.bootstrap (or .Values.monitoring.podMonitor .Values.monitoring.rules) }}
{{- $id := include "zkl.clusterId" . }}
---
# The servers cannot report this, because they learn of `bootstrap: false` only when they restart.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ $name }}-bootstrap, labels: {{ toJson .Values.monitoring.labels }} }
spec:
  groups:
    - name: zkl-bootstrap
      rules:
        # A new cluster has only the root. A lock's znodes exist only briefly, so look back a day.
        - alert: ZklMayBootstrap
          expr: max by (cluster_id) (max_over_time(zkl_znodes{cluster_id={{ quote $id }}}[1d])) > 1
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: '{{ $id }}: would start empty after losing its volumes. Set bootstrap: false'
            description: >-
              Set initialClusterState to existing on every server (--initial-cluster-state existing,
              ZKL_INITIAL_CLUSTER_STATE=existing, or bootstrap: false with Helm). Restart them one
              at a time, and run `zkl status --wait` before each restart. `zkl
              status` shows the details.
            runbook_url: '{{ $sources }}docs/operating/problems.md#zklmaybootstrap'
{{- end }}
{{- if or .Values.monitoring.podMonitor .Values.monitoring.rules }}
{{- $jobs := printf `{namespace="%s",cronjob=~"%s-(backup|renew)"}` .Release.Namespace $name }}
---
# The servers see neither uploads nor renewals, so this uses kube-state-metrics.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ $name }}-jobs, labels: {{ toJson .Values.monitoring.labels }} }
spec:
  groups:
    - name: zkl-jobs
      rules:
        - alert: ZklCronJobFails
          expr: >-
            max by (namespace, cronjob) (kube_cronjob_status_last_schedule_time{{ $jobs }}
            unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time)
          # Longer than a backup may take.
          for: 70m
          labels: { severity: warning }
          annotations:
            summary: '{{ "{{ $labels.namespace }}/{{ $labels.cronjob }}" }}: the last run has failed'
            description: >-
              Read the log of the last Job of that CronJob, and fix the cause.
            runbook_url: '{{ $sources }}docs/operating/problems.md#zklcronjobfails'
{{- end }}
