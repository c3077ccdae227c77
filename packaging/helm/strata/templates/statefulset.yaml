{{- include "strata.checkPostgres" . }}
{{- $raft := not (include "strata.onPostgres" .) }}
{{- $name := include "strata.name" . }}
{{- $scheme := include "strata.scheme" . }}
{{- $tls := ne .Values.tls.source "none" }}
{{- $selector := include "strata.selector" . | fromYaml }}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $selector) }}
{{- $archive := include "strata.archiveValues" . | fromJson }}
{{- $start := include "strata.start" . | fromJson }}
{{- $access := include "strata.archiveAccess" (list . $archive.url $start.url) | fromJson }}
{{- $postgres := include "strata.postgresAccess" . | fromJson }}
{{- $volumes := concat $postgres.volumes $access.volumes $start.volumes (.Values.extraVolumes | default list) }}
{{- include "strata.checkExtraArgs" . }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $raft (dig "spec" "replicas" 0 $installed) }}
{{- $other := printf "--listen-peer-urls=%s://0.0.0.0:2380" (ternary "http" "https" $tls) }}
{{- if has $other (first $installed.spec.template.spec.containers).args }}
{{- fail (printf "this cluster runs %s TLS, and with tls.source=%s its members would no longer reach each other. Keep tls.source with --reuse-values, or restore a backup into another release" (ternary "without" "with" $tls) .Values.tls.source) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "strata.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # A new cluster waits for all its members, and no pod is ready without a quorum.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a deleted pod may come back with the old template.
    rollingUpdate: {partition: 0}
  {{- if $raft }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: {{ .Values.persistence.whenScaled }}
  {{- end }}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (deepCopy $selector) .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "strata.pod" . | nindent 6 }}
      {{- with include "strata.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      affinity:
        nodeAffinity: {{ toJson .Values.nodeAffinity }}
        {{- if eq .Values.antiAffinity "required" }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $apart }}
        {{- else if eq .Values.antiAffinity "preferred" }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {{ toJson $apart }}}
        {{- end }}
      containers:
        - name: strata
          {{- include "strata.container" . | nindent 10 }}
          command: [stratad]
          args:
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/strata/data
            {{- if $raft }}
            - --auto-rejoin
            - --initial-cluster-token={{ .Release.Namespace }}/{{ $name }}
            {{- end }}
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            {{- if $raft }}
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            {{- end }}
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ include "strata.url" (list . "$(POD_NAME)" 2379) }}
            {{- if $raft }}
            - --initial-advertise-peer-urls={{ include "strata.url" (list . "$(POD_NAME)" 2380) }}
            {{- end }}
            {{- if $tls }}
            {{- range ternary (list "" "peer-") (list "") $raft }}
            - --{{ . }}cert-file=/etc/strata/member/tls.crt
            - --{{ . }}key-file=/etc/strata/member/tls.key
            - --{{ . }}trusted-ca-file=/etc/strata/member/ca.crt
            - --{{ . }}client-cert-auth
            {{- end }}
            {{- if $raft }}
            - {{ print "--peer-cert-allowed-cn=" .Values.tls.memberCommonName | quote }}
            {{- end }}
            {{- end }}
            {{- /* The kubelet expands $(NAME), and turns $$ into $. */}}
            {{- with $archive.url }}
            - {{ print "--archive-url=" . | replace "$" "$$" | toJson }}
            {{- end }}
            {{- if or (eq $archive.bootstrap "ignore") (and $archive.url (ne $archive.bootstrap "refuse")) }}
            - --archive-bootstrap={{ $archive.bootstrap }}
            {{- end }}
            {{- range concat $postgres.args $access.args $start.args .Values.extraArgs }}
            - {{ replace "$" "$$" . | toJson }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- if $raft }}
            - name: ETCD_INITIAL_CLUSTER
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: initial-cluster}
            {{- end }}
            {{- range $postgres.env }}
            - {{ toJson . }}
            {{- end }}
            - {name: ETCDCTL_ENDPOINTS, value: {{ include "strata.url" (list . "$(POD_NAME)" 2379) | quote }}}
            {{- if $tls }}
            {{- include "strata.clientVariables" . | nindent 12 }}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            {{- if $raft }}
            - {name: peer, containerPort: 2380}
            {{- end }}
            - {name: metrics, containerPort: 2381}
          # A member may wait long for its peers, or replay a long log.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          # Independent of the quorum: a restart would not bring it back.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          {{- if $raft }}
          lifecycle:
            preStop:
              exec:
                command: [stratactl, member, drain, --wait=15s]
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/strata}
            {{- if $tls }}
            - {name: member, mountPath: /etc/strata/member, readOnly: true}
            - {name: client, mountPath: /etc/strata/client, readOnly: true}
            {{- end }}
            {{- range concat $postgres.mounts $access.mounts $start.mounts (.Values.extraVolumeMounts | default list) }}
            - {{ toJson . }}
            {{- end }}
      {{- if or $tls $volumes }}
      volumes:
        {{- if $tls }}
        {{- include "strata.certificateVolume" (list . "member") | nindent 8 }}
        {{- include "strata.certificateVolume" (list . "client") | nindent 8 }}
        {{- end }}
        {{- range $volumes }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
  {{- if $raft }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        {{- include "strata.claim" . | nindent 8 }}
  {{- end }}
