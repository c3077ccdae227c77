{{/* The values under `archive`, as JSON. After `helm upgrade --reuse-values` from a chart that
had none, their defaults are missing. */}}
{{- define "strata.archiveValues" -}}
{{- $defaults := dict "url" "" "bootstrap" "refuse" "s3" dict "restore" (dict "url" "" "extraArgs" list)
      "verify" (dict "enabled" true "schedule" "17 3 * * *") -}}
{{- mergeOverwrite $defaults (.Values.archive | default dict) | toJson -}}
{{- end }}

{{/* What a pod needs to open archives: (list . URL...). The result is JSON, with the lists `args`,
`mounts` and `volumes`; they are empty if the URLs are. */}}
{{- define "strata.archiveAccess" -}}
{{- $ := first . -}}
{{- $values := include "strata.archiveValues" $ | fromJson -}}
{{- $args := list }}{{ $mounts := list }}{{ $volumes := list }}{{ $secrets := list }}{{ $s3 := false -}}
{{- range rest . | compact -}}
  {{- $secrets = list (list $values.keySecret "key" "key") -}}
  {{- if hasPrefix "file://" . -}}
    {{- $claim := required "a file:// archive needs archive.volumeClaim, which all members share" $values.volumeClaim -}}
    {{- if regexMatch (printf "^data-%s-[0-9]$" (include "strata.name" $)) $claim -}}
      {{- fail "archive.volumeClaim must not be a member's volume; create a claim for the archive" -}}
    {{- end -}}
    {{- $mounts = append $mounts (dict "name" "archive" "mountPath" (trimPrefix "file://" . | clean)) | uniq -}}
    {{- $volumes = list (dict "name" "archive" "persistentVolumeClaim" (dict "claimName" $claim)) -}}
  {{- else -}}
    {{- $s3 = true -}}
  {{- end -}}
{{- end -}}
{{- if $s3 -}}
  {{- if not (or $values.s3.credentialsSecret (include "strata.serviceAccount" $)) -}}
    {{- fail "an s3:// archive needs archive.s3.credentialsSecret, or a serviceAccount that has a role" -}}
  {{- else if and $values.s3.kmsKeyId (eq (get $values.s3 "sse") "AES256") -}}
    {{- fail "archive.s3.kmsKeyId needs archive.s3.sse=aws:kms or aws:kms:dsse" -}}
  {{- end -}}
  {{- $secrets = append $secrets (list $values.s3.credentialsSecret "s3-credentials" "credentials") -}}
  {{- $secrets = append $secrets (list $values.s3.caSecret "s3-ca" "ca.crt") -}}
  {{- range $option := list "endpoint" "region" "addressing" "sse" -}}
    {{- with get $values.s3 $option }}{{ $args = append $args (printf "--archive-s3-%s=%s" $option .) }}{{ end -}}
  {{- end -}}
  {{- with $values.s3.kmsKeyId }}{{ $args = append $args (print "--archive-s3-sse-kms-key-id=" .) }}{{ end -}}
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
