{{- if eq .Values.tls.source "certManager" }}
{{- $name := include "strata.name" . }}
{{- $issuer := .Values.tls.issuerRef | default (dict "name" $name) }}
{{- if not .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "strata.metadata" (list . "-self-signed") | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "strata.metadata" (list . "-ca") | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca-issued
  duration: 87600h
  # A renewed CA keeps its key, so that it still verifies the certificates in use.
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "strata.metadata" (list . "") | nindent 2 }}
spec:
  ca:
    secretName: {{ $name }}-ca-issued
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "strata.metadata" (list . "-member") | nindent 2 }}
spec:
  {{- $subject := include "strata.memberSubject" . | fromJson }}
  commonName: {{ quote $subject.cn }}
  dnsNames: {{ toJson $subject.hosts }}
  ipAddresses: {{ toJson $subject.ips }}
  usages: [digital signature, server auth, client auth]
  secretName: {{ include "strata.secret" (list . "member") }}
  privateKey: {algorithm: ECDSA}
  issuerRef: {{ toJson $issuer }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "strata.metadata" (list . "-client") | nindent 2 }}
spec:
  commonName: root
  usages: [digital signature, client auth]
  secretName: {{ include "strata.secret" (list . "client") }}
  privateKey: {algorithm: ECDSA}
  issuerRef: {{ toJson $issuer }}
{{- end }}
