{{- /* Restores the first member's volume, as a cluster of one. The others start empty, and join
it. An init container would instead restore old data whenever a member loses its volume. */}}
{{- $restore := (include "strata.archiveValues" . | fromJson).restore }}
{{- if and $restore.extraArgs (not $restore.url) }}
{{- fail "archive.restore.extraArgs needs archive.restore.url" }}
{{- end }}
{{- $name := include "strata.name" . }}
{{- /* After a failed installation, `helm upgrade --install` upgrades, and would start an empty cluster. */}}
{{- if and $restore.url .Release.IsUpgrade (eq (include "strata.installedReplicas" .) "0") }}
{{- $job := lookup "batch/v1" "Job" .Release.Namespace (print $name "-restore") }}
{{- if and $job (not (dig "status" "succeeded" 0 $job)) }}
{{- fail (printf "the restore has not succeeded: see `kubectl logs --namespace %s job/%s-restore`. To try again, uninstall the release, delete the volume data-%s-0, and install" .Release.Namespace $name $name) }}
{{- end }}
{{- end }}
{{- if and $restore.url .Release.IsInstall }}
{{- $old := list }}
{{- range until 9 }}
{{- $claim := printf "data-%s-%d" $name . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}{{ $old = append $old $claim }}{{ end }}
{{- end }}
{{- if $old }}
{{- fail (printf "cannot restore over existing volumes. Install under another name, or delete them: kubectl delete pvc --namespace %s %s" .Release.Namespace (join " " $old)) }}
{{- end }}
{{- $member := print $name "-0" }}
{{- $peer := include "strata.url" (list . $member 2380) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $member }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "strata.selector" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
    # The default policy would delete a volume of this name first.
    helm.sh/hook-delete-policy: hook-failed
    helm.sh/resource-policy: keep
spec:
  {{- include "strata.claim" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "strata.metadata" (list . "-restore") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install
    # It stays, because its log says which point was restored.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 0
  template:
    {{- $args := list "--data-dir=/var/lib/strata/data" (print "--name=" $member)
          (printf "--initial-cluster=%s=%s" $member $peer) (print "--initial-advertise-peer-urls=" $peer)
          (printf "--initial-cluster-token=%s/%s" .Release.Namespace $name) }}
    {{- $volume := dict "persistentVolumeClaim" (dict "claimName" (print "data-" $member)) }}
    {{- include "strata.archivePod" (dict "root" . "verb" "restore" "url" $restore.url "args" (concat $args ($restore.extraArgs | default list)) "volume" $volume) | nindent 4 }}
{{- end }}
