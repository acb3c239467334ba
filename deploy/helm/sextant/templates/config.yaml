{{- $v := .Values -}}
{{- $name := include "sextant.name" . -}}
{{- if and $v.archive.url $v.archive.claim }}{{ fail "set only one of archive.url and archive.claim" }}{{ end -}}
{{- if and $v.controller.enabled (not (or $v.archive.url $v.archive.claim)) -}}
{{- fail "the controller needs an archive: set archive.url or archive.claim, or controller.enabled=false" -}}
{{- end -}}
{{- if and $v.engine.hba $v.engine.hbaSecret }}{{ fail "set only one of engine.hba and engine.hbaSecret" }}{{ end -}}
{{- if and (or $v.engine.ident $v.engine.hbaFiles) (not $v.engine.hba) -}}
{{- fail "engine.ident and engine.hbaFiles need engine.hba. With engine.hbaSecret, put the files in that Secret" -}}
{{- end -}}
{{- include "sextant.checkWeb" . -}}

{{- $at := dict -}}
{{- range $port, $number := $v.ports }}{{ $_ := set $at $port (printf "0.0.0.0:%d" (int $number)) }}{{ end -}}
{{- $members := splitList "," (include "sextant.meta" .) -}}
{{- $peers := list -}}
{{- range $zone, $id := $v.meta.ids }}{{ $peers = append $peers (printf "%d=%s" (int $id) (index $members $zone)) }}{{ end -}}
{{- $all := dict "http" $at.http "tls_dir" "/etc/sextant/tls" -}}
{{- $client := merge (dict "meta" $members) $all -}}

{{- $archive := dict -}}
{{- if or $v.archive.url $v.archive.claim }}{{ $_ := set $archive "archive" ($v.archive.url | default "/srv/sextant-archive") }}{{ end -}}
{{- if $v.archive.keySecret }}{{ $_ := set $archive "archive_key_file" "/etc/sextant/archive-key/key" }}{{ end -}}
{{- $ssl := dict -}}
{{- if $v.tls.clientSecret -}}
{{- $ssl = dict "ssl_cert_file" "/etc/sextant/client-tls/tls.crt" "ssl_key_file" "/etc/sextant/client-tls/tls.key" -}}
{{- end -}}

{{- $meta := merge (dict "listen" $at.meta "data" "/var/lib/sextant/meta" "peer" $peers) $all -}}
{{- $segment := merge (dict "listen" $at.segment "data" "/var/lib/sextant/segment") $client $archive -}}
{{- if $v.segment.encryptionKeySecret }}{{ $_ := set $segment "encryption_key_file" "/etc/sextant/disk-key/key" }}{{ end -}}
{{- $engine := dict "listen" $at.engine "superuser_password_file" "/etc/sextant/superuser/password" "proxy_protocol_networks" $v.podNetworks -}}
{{- $engine = merge $engine $client $archive $ssl -}}
{{- if $v.engine.hba }}{{ $_ := set $engine "hba_file" "/etc/sextant/config/pg_hba.conf" }}{{ end -}}
{{- if $v.engine.hbaSecret }}{{ $_ := set $engine "hba_file" "/etc/sextant/hba/pg_hba.conf" }}{{ end -}}
{{- $router := merge (dict "listen" $at.write "listen_reader" $at.read "proxy_protocol" true) $client $ssl -}}
{{- if and $v.tls.clientSecret (not (hasKey $v.router.config "ssl_engine_ca_file")) -}}
{{- $found := lookup "v1" "Secret" .Release.Namespace $v.tls.clientSecret | dig "data" "ca.crt" "" -}}
{{- with $v.tls.clientCaKey | default (ternary "" "ca.crt" (empty $found)) -}}
{{- $_ := set $router "ssl_engine_ca_file" (printf "/etc/sextant/client-tls/%s" .) -}}
{{- end -}}
{{- end -}}
{{- with include "sextant.web" . | fromJson -}}
{{- $_ := set $router "listen_web" (printf "0.0.0.0:%d" (int .port)) -}}
{{- with .origins }}{{ $_ := set $router "web_origins" . }}{{ end -}}
{{- if .behindProxy }}{{ $_ := set $router "web_behind_proxy" true }}{{ end -}}
{{- end -}}
{{- if $v.controller.enabled }}{{ $_ := set $router "all_volumes" true }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "sextant.release" . | nindent 4 }}
data:
  meta.toml: | {{- include "sextant.toml" (list $meta $v.meta.config) | trim | nindent 4 }}
  segment.toml: | {{- include "sextant.toml" (list $segment $v.segment.config) | trim | nindent 4 }}
  engine.toml: | {{- include "sextant.toml" (list $engine $v.engine.config) | trim | nindent 4 }}
  router.toml: | {{- include "sextant.toml" (list $router $v.router.config) | trim | nindent 4 }}
  {{- with $v.engine.hba }}
  pg_hba.conf: {{ toJson . }}
  {{- end }}
  {{- with $v.engine.ident }}
  pg_ident.conf: {{ toJson . }}
  {{- end }}
  {{- range $file, $text := $v.engine.hbaFiles }}
  {{- if eq $file "branch-engine.json" }}{{ fail "the chart has a file branch-engine.json itself: rename it in engine.hbaFiles" }}{{ end }}
  {{ quote $file }}: {{ toJson $text }}
  {{- end }}
  {{- if $v.controller.enabled }}
  {{- $url := printf "postgresql://postgres@%s.%s.svc:%d/postgres" $name .Release.Namespace (int $v.ports.write) }}
  {{- $controller := merge (dict "url" $url "runner" "kubernetes" "pod_template" "/etc/sextant/config/branch-engine.json") $client $archive }}
  {{- $args := list "--endpoint=$(ENGINE)" (printf "--advertise=$(POD_IP):%d" (int $v.ports.engine)) }}
  {{- $spec := include "sextant.pod" (dict "root" . "component" "branch-engine" "values" $v.branchEngine "args" $args) | fromYaml }}
  {{- $metadata := dict "name" $name "labels" (include "sextant.labels" (list . "branch-engine") | fromYaml) "annotations" $v.podAnnotations }}
  controller.toml: | {{- include "sextant.toml" (list $controller $v.controller.config) | trim | nindent 4 }}
  branch-engine.toml: | {{- include "sextant.toml" (list $engine $v.branchEngine.config) | trim | nindent 4 }}
  branch-engine.json: | {{- dict "apiVersion" "v1" "kind" "Pod" "metadata" $metadata "spec" $spec | toJson | nindent 4 }}
  {{- end }}
