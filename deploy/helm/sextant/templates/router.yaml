{{- $web := include "sextant.web" . | fromJson -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sextant.name" . }}
  labels: {{- include "sextant.labels" (list . "router") | nindent 4 }}
  annotations: {{ toJson .Values.router.service.annotations }}
spec:
  type: {{ .Values.router.service.type }}
  {{- if eq .Values.router.service.type "LoadBalancer" }}
  # This policy preserves the addresses of clients, for pg_hba.conf rules and login limits.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "sextant.labels" (list . "router") | nindent 4 }}
  ports:
    - {name: write, port: {{ .Values.ports.write }}, targetPort: write}
    - {name: read, port: {{ .Values.ports.read }}, targetPort: read}
    {{- if and $web (not $web.behindProxy) }}
    - {name: web, port: {{ $web.servicePort }}, targetPort: web}
    {{- end }}
{{- if $web.behindProxy }}
---
# Only the proxy may reach this port, so it is not in the Service for clients, which may be public.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sextant.name" . }}-web
  labels: {{- include "sextant.labels" (list . "router") | nindent 4 }}
spec:
  selector: {{- include "sextant.labels" (list . "router") | nindent 4 }}
  ports:
    - {name: web, port: {{ $web.servicePort }}, targetPort: web}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "sextant.name" . }}-router
  labels: {{- include "sextant.labels" (list . "router") | nindent 4 }}
spec:
  replicas: {{ .Values.router.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  {{- include "sextant.workload" (dict "root" . "component" "router" "values" .Values.router) | nindent 2 }}
