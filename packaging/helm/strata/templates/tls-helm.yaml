{{- if eq .Values.tls.source "helm" }}
{{- $name := include "strata.name" . }}
{{- $days := 3650 }}
{{- $stored := get (lookup "v1" "Secret" .Release.Namespace (print $name "-ca")) "data" }}
{{- $ca := "" }}
{{- if $stored }}
{{- $ca = buildCustomCert (get $stored "tls.crt") (get $stored "tls.key") }}
{{- else }}
{{- $ca = genCA (print $name "-ca") $days }}
{{- end }}
# Like the volumes, the CA outlives the release, so that clients' certificates stay valid.
apiVersion: v1
kind: Secret
metadata:
  {{- include "strata.metadata" (list . "-ca") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- $member := include "strata.memberSubject" . | fromJson }}
{{- range $role, $subject := dict "member" $member "client" (dict "cn" "root" "ips" list "hosts" list) }}
{{- /* A certificate is issued again only if its CA or its names change. */}}
{{- $checksum := print $ca.Cert (toJson $subject) | sha256sum }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace (include "strata.secret" (list $ $role)) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "strata.metadata" (list $ (print "-" $role)) | nindent 2 }}
  annotations:
    checksum/subject: {{ quote $checksum }}
type: kubernetes.io/tls
{{- if eq (dig "metadata" "annotations" "checksum/subject" "" $old) $checksum }}
data: {{ toJson $old.data }}
{{- else }}
{{- $certificate := genSignedCert $subject.cn $subject.ips $subject.hosts $days $ca }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
{{- end }}
{{- end }}
{{- end }}
