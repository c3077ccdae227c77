{{- /* Fewer members stop serving with any eviction; a budget would only block node drains. */}}
{{- if ge (int .Values.replicas) (ternary 3 2 (empty (include "strata.onPostgres" .))) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "strata.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "strata.selector" . | nindent 6 }}
{{- end }}
