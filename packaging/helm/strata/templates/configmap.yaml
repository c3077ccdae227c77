{{- if not (include "strata.onPostgres" .) }}
{{- $installed := include "strata.installedReplicas" . | int }}
{{- $peers := list }}
{{- range $ordinal, $member := include "strata.members" . | splitList "," }}
{{- $peers = append $peers (printf "%s=%s" $member (include "strata.url" (list $ $member 2380))) }}
{{- $claim := print "data-" $member }}
{{- if and $.Values.pruneMembers $installed (ge $ordinal $installed) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim) }}
{{- fail (printf "cannot add %s: its volume is left from an earlier scale-down, and a removed member cannot start. Delete the volume only if `stratactl member list --consistency=s` no longer shows the member: kubectl delete pvc --namespace %s %s; otherwise upgrade with pruneMembers=false" $member $.Release.Namespace $claim) }}
{{- end }}
{{- end }}
# Not in the pod template, so that scaling restarts no member. Only an empty member reads it.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "strata.metadata" (list . "") | nindent 2 }}
data:
  initial-cluster: {{ join "," $peers | quote }}
  used-source: {{ include "strata.usedSource" . | quote }}
{{- end }}
