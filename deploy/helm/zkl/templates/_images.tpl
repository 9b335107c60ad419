{{/*
The image of zkl. A published chart's default is in Chart.yaml, because `--reuse-values` keeps the
old chart's values.
*/}}
{{- define "zkl.image" -}}
{{- .Values.image | default (include "zkl.mirrored" (list . (index .Chart.Annotations "image"))) -}}
{{- end }}

{{- define "zkl.rcloneImage" -}}
{{- $image := .Values.backup.rcloneImage -}}
{{- if hasPrefix "docker.io/rclone/rclone:" $image }}{{ include "zkl.mirrored" (list . $image) }}{{ else }}{{ $image }}{{ end -}}
{{- end }}

{{/*
Applies global.imageRegistry. Takes a list of the chart's context and a default image. An umbrella
chart may set the registry for its other charts, so it is ignored once the user has chosen `image`.
A mirror without rclone would otherwise stop the uploads, long after the upgrade has succeeded.
*/}}
{{- define "zkl.mirrored" -}}
{{- $values := (first .).Values -}}
{{- $registry := ($values.global).imageRegistry -}}
{{- if and $registry (kindIs "string" $registry) (last .) (not $values.image) }}
{{- print (trimSuffix "/" $registry) (regexReplaceAll "^[^/]*" (last .) "") }}
{{- else }}
{{- last . }}
{{- end }}
{{- end }}

{{/* The release in an image's tag, or nothing if `semverCompare` could not read it. */}}
{{- define "zkl.releaseOf" -}}
{{- regexFind ":v?(0|[1-9][0-9]{0,8})(\\.(0|[1-9][0-9]{0,8})){2}($|[@-])" . | trimAll ":v@-" -}}
{{- end }}

{{/* The image's release, if it is older than the chart's appVersion, which may be any text. */}}
{{- define "zkl.olderRelease" -}}
{{- $tag := include "zkl.releaseOf" (include "zkl.image" .) -}}
{{- $own := include "zkl.releaseOf" (print ":" .Chart.AppVersion) -}}
{{- if and $tag $own (semverCompare (print "<" $own) $tag) }}{{ $tag }}{{ end -}}
{{- end }}
