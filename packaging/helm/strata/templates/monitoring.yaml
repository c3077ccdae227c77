{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "strata.metadata" (list . "" .Values.monitoring.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "strata.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      relabelings:
        # The alerts need one job for each cluster.
        - action: replace
          targetLabel: job
          replacement: {{ printf "%s/%s" .Release.Namespace (include "strata.name" .) | quote }}
        # A pod's address changes when it is replaced; its name does not.
        - action: replace
          targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "strata.metadata" (list . "" .Values.monitoring.labels) | nindent 2 }}
spec:
  {{- $rules := .Files.Get "files/alerts.yaml" | fromYaml }}
  groups: {{ required "files/alerts.yaml has no rules; copy the chart with `helm package`, which follows that link" $rules.groups | toJson }}
{{- end }}
