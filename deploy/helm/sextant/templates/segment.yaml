{{- range $number, $zone := .Values.zones }}
---
# A storage node registers its pod's address at every start.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "sextant.name" $ }}-segment-{{ $number }}
  labels: {{- include "sextant.labels" (list $ "segment") | nindent 4 }}
spec:
  replicas: {{ $.Values.segment.perZone }}
  {{- $pod := dict "root" $ "component" "segment" "values" $.Values.segment "zone" $zone "labels" (dict "sextant/zone" (toString $number)) }}
  {{- $_ := set $pod "args" (list (printf "--az=%d" $number) "--host=$(NODE_NAME)" (printf "--advertise=$(POD_IP):%d" (int $.Values.ports.segment))) }}
  {{- include "sextant.stateful" $ | nindent 2 }}
  {{- include "sextant.workload" $pod | nindent 2 }}
  {{- include "sextant.claim" $.Values.segment | nindent 2 }}
{{- end }}
