{{- if include "strata.onPostgres" . }}
{{- /* An instance that stops leaves the member list by itself. */}}
{{- else if .Values.pruneMembers }}
{{- /* Members are removed before their pods go, so that the rest keep a quorum, and again
afterwards, in case a new pod joined in between. Other upgrades skip the hook, so that they can
repair a cluster that is down. A rollback runs the hooks of the revision that it returns to. */}}
{{- $installed := include "strata.installedReplicas" . | int }}
{{- $events := "pre-rollback,post-rollback" }}
{{- if or (eq $installed 0) (gt $installed (int .Values.replicas)) }}
{{- $events = print "pre-upgrade,post-upgrade," $events }}
{{- end }}
{{- $args := list "member" "prune" (print "--keep=" (include "strata.members" .)) "--wait=80s" }}
{{- /* Helm leaves a hook that timed out. Started much later, it could remove members that were added since. */}}
---
{{ include "strata.hook" (dict "root" . "name" "prune" "events" $events "args" $args "seconds" 600) }}
{{- else if eq .Values.persistence.whenScaled "Delete" }}
{{- fail "persistence.whenScaled=Delete needs pruneMembers, or scaling down would delete the data of members that still vote; set persistence.whenScaled=Retain" }}
{{- end }}
{{- if .Values.auth.enabled }}
{{- if eq .Values.tls.source "none" }}
{{- fail "auth.enabled needs TLS, because members identify themselves by certificate; set tls.source" }}
{{- end }}
{{- $args := list "auth" "setup" "--wait=5m" }}
---
{{ include "strata.hook" (dict "root" . "name" "auth" "events" "post-install,post-upgrade" "args" $args "passwordSecret" .Values.auth.passwordSecret) }}
{{- end }}
