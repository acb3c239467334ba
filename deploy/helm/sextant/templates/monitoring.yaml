{{- $labels := merge (include "sextant.release" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "sextant.name" . }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "sextant.release" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      # The dashboards and alert rules use these three labels.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: job, replacement: sextant-$1}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_label_sextant_zone], targetLabel: zone}
{{- end }}
{{- range $name, $text := .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sextant.name" $ }}-{{ $name }}
  labels: {{ toJson $labels }}
spec:
  groups: {{ required (printf "monitoring.rules.%s is not the text of a rule file: use --set-file" $name) (fromYaml $text).groups | toJson }}
{{- end }}
