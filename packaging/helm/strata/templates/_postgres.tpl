{{/* "true" if the data is in PostgreSQL, else empty. After `helm upgrade --reuse-values` from a
chart that had no such values, they are missing. */}}
{{- define "strata.onPostgres" -}}
{{- $postgres := .Values.postgres | default dict -}}
{{- if or $postgres.url $postgres.urlSecret }}true{{ end -}}
{{- end }}

{{/* What a pod needs to reach PostgreSQL. The result is JSON, with the lists `args`, `env`, `mounts`
and `volumes`; they are empty without PostgreSQL. Secrets go into variables, because a command line
is visible to all users of the node. */}}
{{- define "strata.postgresAccess" -}}
{{- $postgres := .Values.postgres | default dict -}}
{{- $args := list }}{{ $env := list }}{{ $mounts := list }}{{ $volumes := list -}}
{{- with $postgres.url }}{{ $args = append $args (print "--replication-url=" .) }}{{ end -}}
{{- /* With this flag, stratad refuses an empty URL, rather than start a store in the emptyDir. */ -}}
{{- if include "strata.onPostgres" . -}}
  {{- $args = append $args (print "--replication-name=" ($postgres.name | default "strata")) -}}
  {{- $volumes = list (dict "name" "data" "emptyDir" dict) -}}
{{- end -}}
{{- /* Each is (list SECRET VARIABLE KEY). */ -}}
{{- range list (list $postgres.urlSecret "ETCD_REPLICATION_URL" ($postgres.urlKey | default "url"))
      (list $postgres.passwordSecret "PGPASSWORD" "password") -}}
  {{- if first . -}}
    {{- $env = append $env (dict "name" (index . 1) "valueFrom" (dict "secretKeyRef" (dict "name" (first .) "key" (last .)))) -}}
  {{- end -}}
{{- end -}}
{{- with $postgres.caSecret -}}
  {{- $env = append $env (dict "name" "PGSSLMODE" "value" "verify-full") -}}
  {{- $env = append $env (dict "name" "PGSSLROOTCERT" "value" "/etc/strata/postgres/ca.crt") -}}
  {{- $mounts = list (dict "name" "postgres" "mountPath" "/etc/strata/postgres" "readOnly" true) -}}
  {{- /* Only the certificate: a CA's Secret often has its key too. */ -}}
  {{- $items := list (dict "key" "ca.crt" "path" "ca.crt") -}}
  {{- $volumes = append $volumes (dict "name" "postgres" "secret" (dict "secretName" . "defaultMode" 0440 "items" $items)) -}}
{{- end -}}
{{- dict "args" $args "env" $env "mounts" $mounts "volumes" $volumes | toJson -}}
{{- end }}

{{/* Fails for values that contradict the choice of raft or PostgreSQL. No message quotes a URL. */}}
{{- define "strata.checkPostgres" -}}
{{- $postgres := .Values.postgres | default dict -}}
{{- $on := not (empty (include "strata.onPostgres" .)) -}}
{{- range .Values.extraArgs -}}
  {{- if regexMatch "^--replication-(url|name)([=\\s]|$)" . -}}
    {{- fail "extraArgs cannot have --replication-url or --replication-name; set postgres.url or postgres.urlSecret, and postgres.name" -}}
  {{- end -}}
{{- end -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "strata.name" .) -}}
{{- if and $installed (ne $on (empty $installed.spec.volumeClaimTemplates)) -}}
  {{- fail (printf "this release keeps its data %s, and an upgrade cannot move it. Keep its postgres values with --reuse-values, or install another release and move the data with `stratautl replication`" (ternary "on volumes" "in PostgreSQL" $on)) -}}
{{- end -}}
{{- if $on -}}
  {{- include "strata.checkPostgresUrl" $postgres -}}
  {{- if dig "spec" "replicas" 0 $installed -}}
    {{- include "strata.checkPostgresName" (list $installed $postgres) -}}
  {{- end -}}
  {{- include "strata.refuseRaftValues" . -}}
{{- else -}}
  {{- range list "passwordSecret" "caSecret" "name" -}}
    {{- if get $postgres . }}{{ fail (printf "postgres.%s needs postgres.url or postgres.urlSecret" .) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "strata.checkPostgresUrl" -}}
{{- if and .url .urlSecret -}}
  {{- fail "set postgres.url or postgres.urlSecret, not both" -}}
{{- else if not .url -}}
  {{- /* Not in the schema, whose error would quote the value. */ -}}
  {{- if not (regexMatch "^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$" .urlSecret) -}}
    {{- fail "postgres.urlSecret must be the name of a Secret that has the URL" -}}
  {{- end -}}
{{- else if not (regexMatch "^postgres(ql)?://" .url) -}}
  {{- fail "postgres.url must start with postgres:// or postgresql://" -}}
{{- else if regexMatch "://[^@]*:.*@|password=" .url -}}
  {{- fail "postgres.url must not contain a password, which would be visible in the pods' spec; use postgres.passwordSecret or postgres.urlSecret" -}}
{{- end -}}
{{- end }}

{{/* Takes (list INSTALLED_STATEFULSET POSTGRES_VALUES). */}}
{{- define "strata.checkPostgresName" -}}
{{- $name := (last .).name | default "strata" -}}
{{- $args := (first (first .).spec.template.spec.containers).args -}}
{{- if not (has (print "--replication-name=" $name) $args) -}}
  {{- fail (printf "postgres.name=%s is another store than the pods serve, and during the update clients would reach both. Keep the name with --reuse-values, or first run `kubectl scale statefulset/%s --replicas=0`" $name (first .).metadata.name) -}}
{{- end -}}
{{- end }}

{{- define "strata.refuseRaftValues" -}}
{{- $archive := include "strata.archiveValues" . | fromJson -}}
{{- $snapshot := .Values.snapshot | default dict -}}
{{- $volume := "each pod keeps its copy in an emptyDir" -}}
{{- $seed := "fill the empty database with `stratautl replication import` before you install" -}}
{{- /* Each is (list IS_SET VALUE WHY). */ -}}
{{- range list
      (list .Values.persistence.storageClass "persistence.storageClass" $volume)
      (list (ne .Values.persistence.size "8Gi") "persistence.size" $volume)
      (list (ne .Values.persistence.whenScaled "Retain") "persistence.whenScaled" $volume)
      (list (.Values.recovery | default dict).member "recovery.member" "there is no quorum to lose, and a new pod copies the data from the database")
      (list (or $snapshot.volumeClaim $snapshot.path) "snapshot" $seed)
      (list (or $archive.restore.url $archive.restore.extraArgs) "archive.restore" $seed)
      (list (eq $archive.bootstrap "restore") "archive.bootstrap=restore" $seed) -}}
  {{- if first . }}{{ fail (printf "%s does not apply on PostgreSQL: %s" (index . 1) (last .)) }}{{ end -}}
{{- end -}}
{{- /* The usual ones; stratad refuses the rest of raft's flags when it starts. */ -}}
{{- range .Values.extraArgs -}}
  {{- with regexFind "^--(auto-rejoin|force-new-cluster|heartbeat-interval|election-timeout|(peer|listen-peer|initial-cluster|recover|restore)[a-z-]*)" . -}}
    {{- fail (printf "%s does not apply on PostgreSQL, where there are no peers and no raft; remove it from extraArgs" .) -}}
  {{- end -}}
{{- end -}}
{{- end }}
