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
        {{- $access := include "strata.archiveAccess" (list . $archive.url) | fromJson }}
        metadata:
          {{- include "strata.jobPodMetadata" (list . "verify") | nindent 10 }}
        spec:
          {{- include "strata.jobPod" . | nindent 10 }}
          {{- with include "strata.serviceAccount" . }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          containers:
            - name: verify
              {{- include "strata.container" . | nindent 14 }}
              command: [stratautl]
              {{- $args := concat (list "archive" "verify" $archive.url) $access.args (list "--scratch-dir=/var/lib/strata") }}
              args: {{ toJson $args | replace "$" "$$" }}
              resources: {{ toJson .Values.resources }}
              volumeMounts: {{ append $access.mounts (dict "name" "data" "mountPath" "/var/lib/strata") | toJson }}
          volumes: {{ append $access.volumes (dict "name" "data" "emptyDir" dict) | toJson }}
{{- end }}
