{{/*
The image of zkl. A published chart's default is in Chart.yaml, because `--reuse-values` keeps the
old chart's values. The chart of 0.10 had its default among them, and no initialMembers.
*/}}
{{- define "zkl.image" -}}
{{- $default := index .Chart.Annotations "image" -}}
{{- $image := .Values.image | default "" -}}
{{- if and $default (not .Values.initialMembers) (eq $image (regexReplaceAll ":[^:]*$" $default ":0.10.0")) }}
{{- $image = "" }}
{{- end }}
{{- if $image }}
{{- include "zkl.mirrored" (list . $image) }}
{{- else if and $default (.Values.global).imageRegistry }}
{{- include "zkl.mirrored" (list . (regexReplaceAll "^[^/]*/" $default "")) }}
{{- else }}
{{- $default }}
{{- end }}
{{- end }}

{{/*
Applies global.imageRegistry. Takes a list of the chart's context and an image. An image that names
a registry other than Docker Hub stays there, because a mirror may not have it.
*/}}
{{- define "zkl.mirrored" -}}
{{- $registry := ((first .).Values.global).imageRegistry -}}
{{- $path := trimPrefix "docker.io/" (last .) -}}
{{- if and $registry (not (regexMatch "^([^/]*[.:][^/]*|localhost)/" $path)) }}
{{- print (trimSuffix "/" $registry) "/" $path }}
{{- else }}
{{- last . }}
{{- end }}
{{- end }}

{{/* The image's release, if its tag shows that it is older than the chart. */}}
{{- define "zkl.olderRelease" -}}
{{- $tag := regexFind ":v?(0|[1-9][0-9]*)(\\.(0|[1-9][0-9]*)){2}($|[@-])" (include "zkl.image" .) | trimAll ":v@-" -}}
{{- if and $tag (semverCompare (print "<" .Chart.AppVersion) $tag) }}{{ $tag }}{{ end -}}
{{- end }}

{{/* Whether the image lacks the commands `serve-backups` and `set-aside`, which came with 0.11. */}}
{{- define "zkl.lacksRestoreCommands" -}}
{{- with include "zkl.olderRelease" . }}{{ if semverCompare "<0.11.0" . }}true{{ end }}{{ end -}}
{{- end }}
