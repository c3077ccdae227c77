{{/* Where a cluster's data comes from, if not from a quorum of its volumes. The members do the work
themselves: a Job would pin the volume that it mounts, and a claim that is a hook can be deleted. */}}

{{/* The flags of stratad for archive.restore.extraArgs, which are those of `stratautl archive
restore`, as a JSON list. */}}
{{- define "strata.restoreArgs" -}}
{{- $archive := include "strata.archiveValues" . | fromJson -}}
{{- $args := list (print "--restore-archive=" $archive.restore.url) -}}
{{- range $archive.restore.extraArgs -}}
  {{- if hasPrefix "--to=" . -}}
    {{- $flag := ternary "--restore-to-revision=" "--restore-to-time=" (regexMatch "^--to=[0-9]+$" .) -}}
    {{- $args = append $args (print $flag (trimPrefix "--to=" .)) -}}
  {{- else if regexMatch "^--(keep-revision|new-revision)(=|$)" . -}}
    {{- $args = append $args . -}}
  {{- else if regexMatch "^--(to-index|timeline)(=|$)" . -}}
    {{- $args = append $args (print "--restore-" (trimPrefix "--" .)) -}}
  {{- else if and (hasPrefix "--archive-" .) (not $archive.url) -}}
    {{- $args = append $args . -}}
  {{- else if hasPrefix "--archive-" . -}}
    {{- fail (printf "%s in archive.restore.extraArgs would also apply to archive.url; install without archive.url, and set it in an upgrade" .) -}}
  {{- else if not (regexMatch "^--(write-out|timeout|initial-cluster-token)=" .) -}}
    {{- fail (printf "archive.restore.extraArgs cannot have %s; it takes --to, --to-index, --timeline, --keep-revision and --new-revision" .) -}}
  {{- end -}}
{{- end -}}
{{- toJson $args -}}
{{- end }}

{{/* A digest of the values that name a source to restore from; empty if there is none. */}}
{{- define "strata.source" -}}
{{- $restore := (include "strata.archiveValues" . | fromJson).restore -}}
{{- $snapshot := .Values.snapshot | default dict -}}
{{- if and $restore.extraArgs (not $restore.url) -}}
  {{- fail "archive.restore.extraArgs needs archive.restore.url" -}}
{{- else if ne (empty $snapshot.volumeClaim) (empty $snapshot.path) -}}
  {{- fail "set both snapshot.volumeClaim and snapshot.path, or neither" -}}
{{- else if and $restore.url $snapshot.path -}}
  {{- fail "set archive.restore.url or snapshot.path, not both" -}}
{{- else if $restore.url -}}
  {{- list $restore.url ($restore.extraArgs | default list) | toJson | sha256sum -}}
{{- else if $snapshot.path -}}
  {{- list $snapshot.volumeClaim $snapshot.path | toJson | sha256sum -}}
{{- end -}}
{{- end }}

{{/* That digest if the source is used up, because the cluster has run since it was set. The ConfigMap
remembers this. */}}
{{- define "strata.usedSource" -}}
{{- $source := include "strata.source" . -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "strata.name" .) -}}
{{- $used := dig "data" "used-source" "" $installed -}}
{{- if and $installed (or (include "strata.readyReplicas" . | int) (eq $used $source)) -}}
  {{- $source -}}
{{- end -}}
{{- end }}

{{/* Members ignore a source if any volume has data. */}}
{{- define "strata.refuseOldVolumes" -}}
{{- $old := list -}}
{{- range until 9 -}}
  {{- $claim := printf "data-%s-%d" (include "strata.name" $) . -}}
  {{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}{{ $old = append $old $claim }}{{ end -}}
{{- end -}}
{{- if $old -}}
  {{- fail (printf "cannot restore over existing volumes. Install under another name, or delete them: kubectl delete pvc --namespace %s %s" .Release.Namespace (join " " $old)) -}}
{{- end -}}
{{- end }}

{{/* What the members need to recover or restore. The result is JSON, with the lists `args`, `mounts`
and `volumes`, and the `url` of an archive that they read. */}}
{{- define "strata.start" -}}
{{- $start := dict "args" list "mounts" list "volumes" list "url" "" -}}
{{- $recovery := .Values.recovery | default dict -}}
{{- $snapshot := .Values.snapshot | default dict -}}
{{- $restores := ne (include "strata.source" .) (include "strata.usedSource" .) -}}
{{- if $recovery.member -}}
  {{- if not (has $recovery.member (include "strata.members" . | splitList ",")) -}}
    {{- fail (printf "recovery.member must be one of %s, or empty once the cluster has recovered" (include "strata.members" .)) -}}
  {{- else if $restores -}}
    {{- fail "recovery.member starts from a volume; unset it to restore, or recover with --set snapshot.volumeClaim=,snapshot.path=,archive.restore.url= --set-json 'archive.restore.extraArgs=[]'" -}}
  {{- end -}}
  {{- $id := required "recovery.member needs recovery.id, a word that no earlier recovery of these volumes has used" $recovery.id -}}
  {{- if not (kindIs "string" $id) }}{{ $id = int64 $id }}{{ end -}}
  {{- $args := list (print "--recover-from=" $recovery.member) (print "--recovery-id=" $id) -}}
  {{- if $recovery.discardLaterCommits }}{{ $args = append $args "--recovery-discard-later-commits" }}{{ end -}}
  {{- if $recovery.keepRevision }}{{ $args = append $args "--keep-revision" }}{{ end -}}
  {{- $_ := set $start "args" $args -}}
{{- else if $restores -}}
  {{- if .Release.IsInstall }}{{ include "strata.refuseOldVolumes" . }}{{ end -}}
  {{- if $snapshot.path -}}
    {{- $args := list (print "--restore-snapshot=/mnt/snapshot" (print "/" $snapshot.path | clean)) -}}
    {{- if $snapshot.skipHashCheck }}{{ $args = append $args "--restore-skip-hash-check" }}{{ end -}}
    {{- if $snapshot.keepRevision }}{{ $args = append $args "--keep-revision" }}{{ end -}}
    {{- $_ := set $start "args" $args -}}
    {{- $_ = set $start "mounts" (list (dict "name" "snapshot" "mountPath" "/mnt/snapshot" "readOnly" true)) -}}
    {{- $_ = set $start "volumes" (list (dict "name" "snapshot" "persistentVolumeClaim" (dict "claimName" $snapshot.volumeClaim))) -}}
  {{- else -}}
    {{- $_ := set $start "args" (include "strata.restoreArgs" . | fromJsonArray) -}}
    {{- $_ = set $start "url" .Values.archive.restore.url -}}
  {{- end -}}
{{- end -}}
{{- toJson $start -}}
{{- end }}

{{/* Fails for a flag, or its variable, that could split the cluster if every pod has it. */}}
{{- define "strata.checkExtraArgs" -}}
{{- $advice := dict
      "force-new-cluster|recover-from|recovery-.*" "to recover a lost quorum, set recovery.member and recovery.id"
      "restore-.*" "set archive.restore or snapshot"
      "archive-bootstrap" "set archive.bootstrap"
      "auto-rejoin" "without it, pods with empty volumes found a second cluster"
      "standby-of" "each pod would be a standby of its own"
      "config-file" "it would replace all flags of the chart"
      "name|initial-cluster|initial-advertise-peer-urls|discovery(-srv|-token|-endpoints)?" "the chart names the members and their peers" -}}
{{- range $arg := .Values.extraArgs -}}
  {{- $harmless := regexMatch "^--(force-new-cluster=(?i:0|f|false)|auto-rejoin(=(?i:1|t|true))?)$" $arg -}}
  {{- range $flags, $why := $advice -}}
    {{- if and (not $harmless) (regexMatch (printf "^--(%s)([=\\s]|$)" $flags) $arg) -}}
      {{- fail (printf "extraArgs cannot have %s, which could split or replace the cluster: %s" $arg $why) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $variable := .Values.extraEnv -}}
  {{- range $flags, $why := $advice -}}
    {{- if regexMatch (printf "^etcd-(%s)$" $flags) ($variable.name | lower | replace "_" "-") -}}
      {{- fail (printf "extraEnv cannot have %s, which could split or replace the cluster: %s" $variable.name $why) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}
