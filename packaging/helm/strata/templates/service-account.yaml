{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- set (include "strata.metadata" (list . "") | fromYaml) "name" (include "strata.serviceAccount" .) | toYaml | nindent 2 }}
  annotations: {{ $account.annotations | default dict | toJson }}
automountServiceAccountToken: false
{{- else if $account.annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create=true; annotate an existing account yourself" }}
{{- end }}
