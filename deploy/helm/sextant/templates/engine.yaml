# Engines store no data. The StatefulSet gives each a stable and unique instance name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "sextant.name" . }}-engine
  labels: {{- include "sextant.labels" (list . "engine") | nindent 4 }}
spec:
  replicas: {{ .Values.engine.replicas }}
  {{- $args := list "--instance=$(POD_NAME)" (printf "--advertise=$(POD_IP):%d" (int .Values.ports.engine)) }}
  {{- include "sextant.stateful" . | nindent 2 }}
  {{- include "sextant.workload" (dict "root" . "component" "engine" "values" .Values.engine "args" $args) | nindent 2 }}
