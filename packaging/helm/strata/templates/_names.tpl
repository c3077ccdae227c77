{{/* The name of the StatefulSet and the prefix of all other names. The alerts need "strata" or
"etcd" in it. Kubernetes appends a hash to it in a label, which has at most 63 characters. */}}
{{- define "strata.name" -}}
{{- $name := .Release.Name -}}
{{- if not (regexMatch "strata|etcd" $name) }}{{ $name = printf "%s-strata" $name }}{{ end -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" $name) -}}
{{- fail (printf "%q must start with a letter, and have no dots and at most 50 characters; choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "strata.selector" -}}
app.kubernetes.io/name: strata
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: member
{{- end }}

{{- define "strata.labels" -}}
app.kubernetes.io/name: strata
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
{{- end }}

{{/* The metadata of an object: (list . SUFFIX) or (list . SUFFIX MORE_LABELS). */}}
{{- define "strata.metadata" -}}
{{- $ := first . -}}
name: {{ include "strata.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- $more := ternary (last .) dict (eq (len .) 3) }}
  {{- merge (include "strata.labels" $ | fromYaml) $more | toYaml | nindent 2 }}
{{- end }}

{{- define "strata.scheme" -}}
{{ ternary "http" "https" (eq .Values.tls.source "none") }}
{{- end }}

{{/* A member's host name is POD.DOMAIN. */}}
{{- define "strata.domain" -}}
{{ include "strata.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* A member's URL: (list . POD PORT). */}}
{{- define "strata.url" -}}
{{ include "strata.scheme" (first .) }}://{{ index . 1 }}.{{ include "strata.domain" (first .) }}:{{ last . }}
{{- end }}

{{/* The members' names, separated by commas. */}}
{{- define "strata.members" -}}
{{- range until (int .Values.replicas) }}{{ if . }},{{ end }}{{ include "strata.name" $ }}-{{ . }}{{ end -}}
{{- end }}

{{/* The members' certificate, as JSON: its common name `cn`, DNS names `hosts` and addresses `ips`. */}}
{{- define "strata.memberSubject" -}}
{{- $name := include "strata.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $hosts := list (print "*." (include "strata.domain" .)) $name $service (print $service ".svc")
      (print $service ".svc." .Values.clusterDomain) "localhost" -}}
{{- $ips := list "127.0.0.1" -}}
{{- range .Values.tls.extraHosts -}}
  {{- if regexMatch "^[0-9]+(\\.[0-9]+){3}$|:" . }}{{ $ips = append $ips . }}{{ else }}{{ $hosts = append $hosts . }}{{ end -}}
{{- end -}}
{{- dict "cn" .Values.tls.memberCommonName "hosts" $hosts "ips" $ips | toJson -}}
{{- end }}

{{/* The service account of the pods that use the archive; empty for the namespace's default. */}}
{{- define "strata.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- if $account.name }}{{ $account.name }}{{ else if $account.create }}{{ include "strata.name" . }}{{ end -}}
{{- end }}

{{/* The Secret with a certificate: (list . "member") or (list . "client"). */}}
{{- define "strata.secret" -}}
{{- $ := first . -}}
{{- if eq $.Values.tls.source "secrets" -}}
{{- $key := print (last .) "Secret" -}}
{{ required (printf "tls.source=secrets needs tls.%s" $key) (get $.Values.tls $key) }}
{{- else -}}
{{ include "strata.name" $ }}-{{ last . }}{{ if eq $.Values.tls.source "certManager" }}-issued{{ end }}
{{- end -}}
{{- end }}

{{/* The value of `replicas` that is installed; 0 if there is none, or under `helm template`. */}}
{{- define "strata.installedReplicas" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "strata.name" .) -}}
{{- dig "data" "initial-cluster" "" $installed | splitList "," | compact | len -}}
{{- end }}

{{/* How many members' pods are ready; 0 under `helm template`. */}}
{{- define "strata.readyReplicas" -}}
{{- lookup "apps/v1" "StatefulSet" .Release.Namespace (include "strata.name" .) | dig "status" "readyReplicas" 0 -}}
{{- end }}
