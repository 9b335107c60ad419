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
