# The account of all pods except the controller. It has no permissions.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sextant.name" . }}
  labels: {{- include "sextant.release" . | nindent 4 }}
automountServiceAccountToken: false
---
# Gives the pods of the StatefulSets their DNS names.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sextant.name" . }}-pods
  labels: {{- include "sextant.release" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "sextant.release" . | nindent 4 }}
{{- range $component, $most := dict "meta" 1 "segment" .Values.segment.maxUnavailable "engine" 1 "router" 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "sextant.name" $ }}-{{ $component }}
  labels: {{- include "sextant.labels" (list $ $component) | nindent 4 }}
spec:
  maxUnavailable: {{ $most }}
  # Pods that are not ready would otherwise use up the budget, and so block their own eviction.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "sextant.labels" (list $ $component) | nindent 6 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "sextant.name" . }}
  labels: {{- include "sextant.release" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "sextant.release" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "sextant.release" . | nindent 14 }}
    - ports:
        - port: {{ .Values.ports.write }}
        - port: {{ .Values.ports.read }}
        - port: {{ .Values.ports.http }}
    {{- with include "sextant.web" . | fromJson }}
    - ports:
        - port: {{ .port }}
      {{- with .from }}
      from: {{ toJson . }}
      {{- end }}
    {{- end }}
{{- end }}
