{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $members := include "strata.selector" . | fromYaml }}
{{- $namespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "strata.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ toJson $members }}
  policyTypes: [Ingress]
  ingress:
    {{- if not (include "strata.onPostgres" .) }}
    - ports: [{port: 2380, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: {{ toJson $members }}
    {{- end }}
    - ports: [{port: 2379, protocol: TCP}]
      from:
        # The members and the hooks.
        - podSelector:
            matchLabels: {{ omit $members "app.kubernetes.io/component" | toJson }}
        {{- range dig "clients" $namespace $policy }}
        - {{ toJson . }}
        {{- end }}
    {{- /* A rule with an empty list would admit everyone. */}}
    {{- with dig "metrics" $namespace $policy }}
    - ports: [{port: 2381, protocol: TCP}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
