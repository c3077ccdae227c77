# For clients: the members that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "strata.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "strata.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# A DNS name for each member. Members must find each other before any is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "strata.metadata" (list . "-peers" (include "strata.selector" . | fromYaml)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "strata.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    {{- if not (include "strata.onPostgres" .) }}
    - {name: peer, port: 2380, targetPort: peer}
    {{- end }}
    - {name: metrics, port: 2381, targetPort: metrics}
