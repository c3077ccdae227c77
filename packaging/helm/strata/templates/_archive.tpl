{{/* The values under `archive`, as JSON. After `helm upgrade --reuse-values` from a chart that
had none, their defaults are missing. */}}
{{- define "strata.archiveValues" -}}
{{- $defaults := dict "url" "" "s3" dict "restore" (dict "url" "" "extraArgs" list)
      "verify" (dict "enabled" true "schedule" "17 3 * * *") -}}
{{- mergeOverwrite $defaults (.Values.archive | default dict) | toJson -}}
{{- end }}

{{/* What a pod needs to open an archive: (list . URL). The result is JSON, with the lists `args`,
`mounts` and `volumes`; they are empty if the URL is. */}}
{{- define "strata.archiveAccess" -}}
{{- $values := include "strata.archiveValues" (first .) | fromJson -}}
{{- $url := last . -}}
{{- $args := list }}{{ $mounts := list }}{{ $volumes := list }}{{ $secrets := list -}}
{{- if $url -}}
  {{- $secrets = list (list $values.keySecret "key" "key") -}}
{{- end -}}
{{- if hasPrefix "file://" $url -}}
  {{- $claim := required "a file:// archive needs archive.volumeClaim, which all members share" $values.volumeClaim -}}
  {{- $mounts = list (dict "name" "archive" "mountPath" (trimPrefix "file://" $url | clean)) -}}
  {{- $volumes = list (dict "name" "archive" "persistentVolumeClaim" (dict "claimName" $claim)) -}}
{{- else if $url -}}
  {{- $credentials := required "an s3:// archive needs archive.s3.credentialsSecret" $values.s3.credentialsSecret -}}
  {{- $secrets = append $secrets (list $credentials "s3-credentials" "credentials") -}}
  {{- $secrets = append $secrets (list $values.s3.caSecret "s3-ca" "ca.crt") -}}
  {{- range $option := list "endpoint" "region" "addressing" -}}
    {{- with get $values.s3 $option }}{{ $args = append $args (printf "--archive-s3-%s=%s" $option .) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- /* Each is (list SECRET FLAG KEY). */ -}}
{{- range $secrets -}}
  {{- if first . -}}
    {{- $name := print "archive-" (index . 1) -}}
    {{- $args = append $args (printf "--%s-file=/etc/strata/%s/%s" $name $name (last .)) -}}
    {{- $mounts = append $mounts (dict "name" $name "mountPath" (print "/etc/strata/" $name) "readOnly" true) -}}
    {{- $volumes = append $volumes (dict "name" $name "secret" (dict "secretName" (first .) "defaultMode" 0440)) -}}
  {{- end -}}
{{- end -}}
{{- dict "args" $args "mounts" $mounts "volumes" $volumes | toJson -}}
{{- end }}

{{/* The template of a pod that runs `stratautl archive VERB URL ARGS`, with a volume at
/var/lib/strata: (dict "root" . "verb" VERB "url" URL "args" LIST "volume" SOURCE). */}}
{{- define "strata.archivePod" -}}
{{- $ := .root -}}
{{- $access := include "strata.archiveAccess" (list $ .url) | fromJson -}}
metadata:
  {{- $labels := merge (dict "app.kubernetes.io/component" .verb) (include "strata.labels" $ | fromYaml) }}
  labels: {{ merge $labels $.Values.podLabels | toJson }}
  annotations: {{ toJson $.Values.podAnnotations }}
spec:
  {{- include "strata.pod" $ | nindent 2 }}
  restartPolicy: Never
  affinity:
    nodeAffinity: {{ toJson $.Values.nodeAffinity }}
  containers:
    - name: {{ .verb }}
      {{- include "strata.container" $ | nindent 6 }}
      command: [stratautl]
      args: {{ concat (list "archive" .verb .url) $access.args .args | toJson | replace "$" "$$" }}
      resources: {{ toJson $.Values.resources }}
      volumeMounts: {{ append $access.mounts (dict "name" "data" "mountPath" "/var/lib/strata") | toJson }}
  volumes: {{ append $access.volumes (set .volume "name" "data") | toJson }}
{{- end }}
