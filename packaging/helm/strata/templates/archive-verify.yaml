{{- $archive := include "strata.archiveValues" . | fromJson }}
{{- if and $archive.url $archive.verify.enabled }}
{{- /* A CronJob's name has at most 52 characters. */}}
{{- $name := print (include "strata.name" . | trunc 45 | trimSuffix "-") "-verify" }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- set (include "strata.metadata" (list . "") | fromYaml) "name" $name | toYaml | nindent 2 }}
spec:
  schedule: {{ quote $archive.verify.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      template:
        {{- $args := list "--scratch-dir=/var/lib/strata" }}
        {{- include "strata.archivePod" (dict "root" . "verb" "verify" "url" $archive.url "args" $args "volume" (dict "emptyDir" dict)) | nindent 8 }}
{{- end }}
