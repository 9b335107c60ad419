{{/* The variables of the servers and of the restore. */}}
{{- define "zkl.env" -}}
{{- $own := include "zkl.ownEnv" . -}}
{{- $own }}
{{- range $key, $value := omit .Values.env "ZKL_MEMBERS" }}
{{- if regexMatch (printf "name: %s\\b" (regexQuoteMeta $key)) $own }}
{{- fail (printf "Remove env.%s: the chart sets this variable." $key) }}
{{- end }}
- { name: {{ quote $key }}, value: {{ include "zkl.string" $value }} }
{{- end }}
{{- end }}

{{- define "zkl.ownEnv" -}}
{{- $name := include "zkl.name" . -}}
- name: NAMESPACE
  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
- name: POD_NAME
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
# A distinct cluster id, because a stale pod IP may reach a cluster in another
# namespace.
- { name: ZKL_CLUSTER_ID, value: {{ with .Values.clusterId }}{{ quote . }}{{ else }}$(NAMESPACE){{ include "zkl.idSuffix" . }}{{ end }} }
# The initial members. Further pods join through them, so scaling needs no change here.
- name: ZKL_MEMBERS
  {{- with .Values.env.ZKL_MEMBERS }}
  value: {{ quote . }}
  {{- else }}
  {{- if include "zkl.hasOneMember" . }}
  value: 1={{ $name }}-0.{{ $name }}.$(NAMESPACE).svc:7001
  {{- else }}
  value: >-
    1={{ $name }}-0.{{ $name }}.$(NAMESPACE).svc:7001,
    2={{ $name }}-1.{{ $name }}.$(NAMESPACE).svc:7001,
    3={{ $name }}-2.{{ $name }}.$(NAMESPACE).svc:7001
  {{- end }}
  {{- end }}
# For an initial member, this must equal its address in ZKL_MEMBERS.
- name: ZKL_ADVERTISE
  value: $(POD_NAME).{{ $name }}.$(NAMESPACE).svc:7001
# Use the id of the member whose host starts with this pod's name, if there is one.
- { name: ZKL_SERVER_ID, value: hostname }
- { name: ZKL_ADMIN_ADDRESS, value: '*:7070' }
- { name: ZKL_PEER_SECRET_FILE, value: /secrets/peer.secret }
{{- if .Values.zookeeperWithoutTls }}
- { name: ZKL_ZOOKEEPER_ENABLED, value: 'true' }
- { name: ZKL_TLS_MODE, value: optional }
{{- else }}
- { name: ZKL_TLS_MODE, value: required }
{{- end }}
- { name: ZKL_TLS_PEERS, value: required }
- { name: ZKL_TLS_CERT_FILE, value: /secrets/server.pem }
- { name: ZKL_TLS_KEY_FILE, value: /secrets/server.key }
- { name: ZKL_TLS_CA_FILE, value: /secrets/ca.pem }
- { name: ZKL_AUTH_POLICY_FILE, value: /secrets/policy.yaml }
- { name: ZKL_REQUIRE_POLICY, value: 'true' }
# For the hook, which needs the right `operate`, and `kubectl exec zkl-0 -- zkl status`.
- { name: ZKL_CA_FILE, value: /secrets/ca.pem }
- { name: ZKL_TOKEN_FILE, value: /secrets/ops.token }
{{- if .Values.tls.secret }}
# Issuers rarely sign the name localhost.
- { name: ZKL_ENDPOINTS, value: $(ZKL_ADVERTISE) }
{{- end }}
{{- if include "zkl.hasServiceAccounts" . }}
- { name: ZKL_AUTH_JWKS_FILE, value: /secrets/jwks.json }
- { name: ZKL_AUTH_JWT_AUDIENCE, value: {{ $name }}.$(NAMESPACE) }
- name: ZKL_AUTH_JWT_ISSUER
  valueFrom: { secretKeyRef: { name: {{ include "zkl.secret" . }}, key: jwt.issuer } }
{{- end }}
{{- end }}
