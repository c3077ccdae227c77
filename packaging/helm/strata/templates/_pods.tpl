{{/* What the members' pods and the hooks' pods share. */}}
{{- define "strata.pod" -}}
automountServiceAccountToken: false
# A Service named etcd would add variables that look like settings.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The metadata of a Job's pod: (list . COMPONENT). */}}
{{- define "strata.jobPodMetadata" -}}
{{- $ := first . -}}
{{- $labels := merge (dict "app.kubernetes.io/component" (last .)) (include "strata.labels" $ | fromYaml) -}}
labels: {{ merge $labels $.Values.podLabels | toJson }}
annotations: {{ toJson $.Values.podAnnotations }}
{{- end }}

{{- define "strata.jobPod" -}}
{{ include "strata.pod" . }}
restartPolicy: Never
affinity:
  nodeAffinity: {{ toJson .Values.nodeAffinity }}
{{- end }}

{{- define "strata.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The volume with a certificate: (list . "member") or (list . "client"). */}}
{{- define "strata.certificateVolume" -}}
- name: {{ last . }}
  secret:
    secretName: {{ include "strata.secret" . | quote }}
    defaultMode: 288 # 0440
{{- end }}

{{/* The spec of a member's PersistentVolumeClaim. */}}
{{- define "strata.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.persistence.storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.persistence.size | quote }}
{{- end }}

{{/* With these variables, stratactl is the user root. */}}
{{- define "strata.clientVariables" -}}
- {name: ETCDCTL_CACERT, value: /etc/strata/client/ca.crt}
- {name: ETCDCTL_CERT, value: /etc/strata/client/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/strata/client/tls.key}
{{- end }}

{{/* A hook that runs stratactl: (dict "root" . "name" NAME "events" EVENTS "args" LIST), and
"passwordSecret" if it needs root's password, and "seconds" to limit its life. The commands are
idempotent, so it can be retried. */}}
{{- define "strata.hook" -}}
{{- $ := .root -}}
{{- $endpoints := list -}}
{{- range include "strata.members" $ | splitList "," -}}
{{- $endpoints = append $endpoints (include "strata.url" (list $ . 2379)) -}}
{{- end -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "strata.metadata" (list $ (print "-" .name)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- with .seconds }}
  activeDeadlineSeconds: {{ . }}
  {{- end }}
  backoffLimit: 2
  template:
    metadata:
      {{- include "strata.jobPodMetadata" (list $ "hook") | nindent 6 }}
    spec:
      {{- include "strata.jobPod" $ | nindent 6 }}
      containers:
        - name: {{ .name }}
          {{- include "strata.container" $ | nindent 10 }}
          command: [stratactl]
          args: {{ toJson .args }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {cpu: 500m, memory: 64Mi}
          env:
            - {name: ETCDCTL_ENDPOINTS, value: {{ join "," $endpoints | quote }}}
            {{- with .passwordSecret }}
            - name: ETCDCTL_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: password}
            {{- end }}
      {{- if ne $.Values.tls.source "none" }}
            {{- include "strata.clientVariables" $ | nindent 12 }}
          volumeMounts:
            - {name: client, mountPath: /etc/strata/client, readOnly: true}
      volumes:
        {{- include "strata.certificateVolume" (list $ "client") | nindent 8 }}
      {{- end }}
{{- end }}
