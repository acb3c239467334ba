{{- range $zone, $id := .Values.meta.ids }}
{{- $name := printf "%s-meta-%d" (include "sextant.name" $) (int $id) }}
---
# The metadata group records its members by IP address. A Service for each member keeps that address when the pod is replaced.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "sextant.labels" (list $ "meta") | nindent 4 }}
spec:
  # A member becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector:
    {{- include "sextant.labels" (list $ "meta") | nindent 4 }}
    sextant/member: {{ quote $id }}
  ports:
    - {name: meta, port: {{ $.Values.ports.meta }}, targetPort: meta}
    - {name: http, port: {{ $.Values.ports.http }}, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "sextant.labels" (list $ "meta") | nindent 4 }}
spec:
  replicas: 1
  {{- $pod := dict "root" $ "component" "meta" "values" $.Values.meta "zone" (index $.Values.zones $zone) }}
  {{- $_ := set $pod "labels" (dict "sextant/zone" (toString $zone) "sextant/member" (toString $id)) }}
  {{- $_ := set $pod "args" (list (printf "--id=%d" (int $id))) }}
  {{- include "sextant.stateful" $ | nindent 2 }}
  {{- include "sextant.workload" $pod | nindent 2 }}
  {{- include "sextant.claim" $.Values.meta | nindent 2 }}
{{- end }}
