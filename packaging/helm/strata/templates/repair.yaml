{{- /* A rolling update stalls without a quorum, so this Job deletes the outdated pods. It is not a hook:
one before the upgrade is too early, and `helm upgrade --wait` never gets to one after it. */}}
{{- $name := include "strata.name" . }}
{{- $repair := .Values.repair | default "auto" }}
{{- $down := le (include "strata.readyReplicas" . | mul 2) (include "strata.installedReplicas" . | int64) }}
{{- /* On PostgreSQL each new pod gets ready by itself, so the update continues. */}}
{{- $down = and $down (not (include "strata.onPostgres" .)) }}
{{- if or (eq $repair "always") (and (eq $repair "auto") .Release.IsUpgrade $down) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "strata.metadata" (list . "-repair") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "strata.metadata" (list . "-repair") | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: {{ include "strata.members" . | splitList "," | toJson }}
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "strata.metadata" (list . "-repair") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-repair}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-repair, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job runs once, so each change needs another name. */}}
  {{- $change := list .Release.Revision .Chart.Version .Chart.AppVersion .Values | toJson | sha256sum | trunc 5 }}
  {{- include "strata.metadata" (list . (print "-repair-" $change)) | nindent 2 }}
spec:
  backoffLimit: 2
  template:
    metadata:
      {{- include "strata.jobPodMetadata" (list . "repair") | nindent 6 }}
    spec:
      {{- set (include "strata.jobPod" . | fromYaml) "automountServiceAccountToken" true | toYaml | nindent 6 }}
      serviceAccountName: {{ $name }}-repair
      containers:
        - name: repair
          {{- include "strata.container" . | nindent 10 }}
          command: [stratactl]
          args: [member, fix-rollout, {{ $name }}]
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {cpu: 500m, memory: 64Mi}
{{- end }}
