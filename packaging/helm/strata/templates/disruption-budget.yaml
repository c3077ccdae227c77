{{- /* Fewer members lose their quorum with any eviction; a budget would only block node drains. */}}
{{- if ge (int .Values.replicas) 3 }}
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
