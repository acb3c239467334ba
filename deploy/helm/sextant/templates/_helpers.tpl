{{/* The prefix of all names. Its limit leaves room for the suffixes of pods within 63 characters. */}}
{{- define "sextant.name" -}}
{{- $name := ternary .Release.Name (printf "%s-sextant" .Release.Name) (contains "sextant" .Release.Name) -}}
{{- if gt (len $name) 32 }}{{ fail (printf "the name %s is longer than 32 characters: choose a shorter release name" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "sextant.release" -}}
app.kubernetes.io/name: sextant
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes (list ROOT COMPONENT). It has no version, because the controller finds the pods of earlier releases by these labels. */}}
{{- define "sextant.labels" -}}
{{ include "sextant.release" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The addresses of the metadata members, separated by commas. */}}
{{- define "sextant.meta" -}}
{{- range $zone, $id := .Values.meta.ids -}}
{{ if $zone }},{{ end }}{{ include "sextant.name" $ }}-meta-{{ $id }}:{{ $.Values.ports.meta }}
{{- end -}}
{{- end }}

{{/* Takes (list THE-CHART'S-KEYS THE-USER'S-KEYS). JSON scalars and arrays are valid TOML, whereas toToml writes integers as floats. */}}
{{- define "sextant.toml" -}}
{{- $own := first . -}}
{{- range $key, $_ := last . -}}
{{- if hasKey $own $key }}{{ fail (printf "the chart sets the key %s itself: remove it from `config`" $key) }}{{ end -}}
{{- end -}}
{{- range $key, $value := merge (dict) $own (last .) }}
{{ $key }} = {{ toJson $value }}
{{- end -}}
{{- end }}

{{/*
The values of router.web as JSON, with the pods' `port`. It is empty if the port is off. The defaults are repeated here, because
`helm upgrade --reuse-values` omits those that the installed chart did not have.
*/}}
{{- define "sextant.web" -}}
{{- $web := .Values.router.web | default dict -}}
{{- if $web.enabled -}}
{{- merge (dict "port" (.Values.ports.web | default 6435)) $web (dict "servicePort" 443) | toJson -}}
{{- else -}}
{}
{{- end -}}
{{- end }}

{{/* Takes the root context, and fails if the router could not serve the web port, or could not serve it safely. */}}
{{- define "sextant.checkWeb" -}}
{{- $v := .Values -}}
{{- $web := include "sextant.web" . | fromJson -}}
{{- range $key, $_ := $v.router.config -}}
{{- if has $key (list "listen_web" "web_origins" "web_behind_proxy") -}}
{{- fail (printf "the chart sets the key %s itself: remove it from router.config, and use router.web" $key) -}}
{{- end -}}
{{- if and (hasPrefix "web_" $key) (not $web) }}{{ fail (printf "router.config.%s needs router.web.enabled" $key) }}{{ end -}}
{{- end -}}
{{- if $web -}}
{{- if not (or $v.tls.clientSecret $web.behindProxy) }}{{ fail "router.web needs TLS: set tls.clientSecret or router.web.behindProxy" }}{{ end -}}
{{- if and $web.from (not $v.networkPolicy.enabled) }}{{ fail "router.web.from needs networkPolicy.enabled" }}{{ end -}}
{{- if and $web.behindProxy $v.networkPolicy.enabled (not $web.from) -}}
{{- fail "with router.web.behindProxy, whoever reaches the port can claim any client address: select the proxy in router.web.from" -}}
{{- end -}}
{{- range $name, $port := omit $v.ports "web" -}}
{{- if eq (int $port) (int $web.port) }}{{ fail (printf "ports.web is the same as ports.%s: choose another" $name) }}{{ end -}}
{{- if and (has $name (list "write" "read")) (not $web.behindProxy) (eq (int $port) (int $web.servicePort)) -}}
{{- fail (printf "router.web.servicePort is the same as ports.%s: choose another" $name) -}}
{{- end -}}
{{- end -}}
{{- else -}}
{{- range $key := list "origins" "behindProxy" "from" -}}
{{- if get ($v.router.web | default dict) $key }}{{ fail (printf "router.web.%s needs router.web.enabled" $key) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* A probe that passes while the process serves HTTP, whatever the state of the cluster. */}}
{{- define "sextant.answers" -}}
httpGet: {path: /metrics, port: http}
timeoutSeconds: 5
{{- end }}

{{/*
The spec of a pod. Takes a dictionary:
  root       the root context
  component  meta, segment, engine, branch-engine, router or controller
  values     the component's values
  args       the flags after --config
  zone       the zone to run in; without it, pods are spread over the zones
*/}}
{{- define "sextant.pod" -}}
{{- $v := .root.Values -}}
{{- $name := include "sextant.name" .root -}}
{{- $labels := include "sextant.labels" (list .root .component) -}}
{{- $role := trimPrefix "branch-" .component -}}
{{- $archives := has $role (list "segment" "engine" "controller") -}}
{{- $token := and $v.httpTokenSecret (has $role (list "meta" "engine" "controller")) -}}
{{- $secrets := dict -}}
{{- if has $role (list "engine" "router") }}{{ $_ := set $secrets "client-tls" $v.tls.clientSecret }}{{ end -}}
{{- if eq $role "engine" }}{{ $_ := set $secrets "superuser" $v.superuser.secret }}{{ end -}}
{{- if eq $role "engine" }}{{ $_ := set $secrets "hba" $v.engine.hbaSecret }}{{ end -}}
{{- if eq $role "segment" }}{{ $_ := set $secrets "disk-key" $v.segment.encryptionKeySecret }}{{ end -}}
{{- if $archives }}{{ $_ := set $secrets "archive-key" $v.archive.keySecret }}{{ end -}}
serviceAccountName: {{ $name }}{{ if eq $role "controller" }}-controller{{ end }}
automountServiceAccountToken: {{ eq $role "controller" }}
enableServiceLinks: false
{{- if eq .component "branch-engine" }}
restartPolicy: OnFailure
{{- end }}
securityContext: {{ toJson $v.podSecurityContext }}
{{- with $v.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- $tolerations := .values.tolerations | default list }}
{{- if hasKey .values "lostNodeSeconds" }}
{{- range list "node.kubernetes.io/not-ready" "node.kubernetes.io/unreachable" }}
{{- $tolerations = append $tolerations (dict "key" . "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" $.values.lostNodeSeconds) }}
{{- end }}
{{- end }}
{{- with $tolerations }}
tolerations: {{ toJson . }}
{{- end }}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchExpressions:
            - {key: {{ quote $v.zoneLabel }}, operator: In, values: {{ toJson (ternary (list .zone) $v.zones (hasKey . "zone")) }}}
topologySpreadConstraints:
  - topologyKey: {{ ternary "kubernetes.io/hostname" $v.zoneLabel (hasKey . "zone") | quote }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- $labels | nindent 8 }}
containers:
  - name: sextant
    image: {{ printf "%s:%s" $v.image.repository ($v.image.tag | default .root.Chart.AppVersion) | quote }}
    imagePullPolicy: {{ $v.image.pullPolicy }}
    args:
      - {{ $role }}
      - --config=/etc/sextant/config/{{ .component }}.toml
      {{- range .args }}
      - {{ quote . }}
      {{- end }}
      {{- if $token }}
      - --http-token=$(SEXTANT_HTTP_TOKEN)
      {{- end }}
    env:
      - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
      {{- if eq $role "segment" }}
      - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
      {{- end }}
      {{- /* These two variables are for commands that are run with `kubectl exec`. */}}
      - {name: SEXTANT_TLS_DIR, value: /etc/sextant/tls}
      {{- if and $archives $v.archive.keySecret }}
      - {name: SEXTANT_ARCHIVE_KEY_FILE, value: /etc/sextant/archive-key/key}
      {{- end }}
      {{- if $token }}
      - {name: SEXTANT_HTTP_TOKEN, valueFrom: {secretKeyRef: {name: {{ quote $v.httpTokenSecret }}, key: token}}}
      {{- end }}
      {{- if eq .component "branch-engine" }}
      - {name: ENGINE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['sextant/engine']"}}}
      {{- end }}
      {{- if eq $role "controller" }}
      - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: {{ quote $v.superuser.secret }}, key: password}}}
      {{- end }}
    {{- if and $archives $v.archive.credentialsSecret }}
    envFrom:
      - secretRef: {name: {{ quote $v.archive.credentialsSecret }}}
    {{- end }}
    ports:
      - {name: http, containerPort: {{ $v.ports.http }}}
      {{- if eq $role "router" }}
      - {name: write, containerPort: {{ $v.ports.write }}}
      - {name: read, containerPort: {{ $v.ports.read }}}
      {{- with include "sextant.web" .root | fromJson }}
      - {name: web, containerPort: {{ .port }}}
      {{- end }}
      {{- else if ne $role "controller" }}
      - {name: {{ $role }}, containerPort: {{ get $v.ports $role }}}
      {{- end }}
    startupProbe:
      {{- include "sextant.answers" . | nindent 6 }}
      periodSeconds: 2
      failureThreshold: 300
    livenessProbe:
      {{- include "sextant.answers" . | nindent 6 }}
      periodSeconds: 10
      failureThreshold: 6
    readinessProbe:
      periodSeconds: 5
      {{- if eq $role "engine" }}
      {{- /* A replica answers /health with 503, so the probe reads the role from the body. */}}
      timeoutSeconds: 5
      exec:
        command:
          - bash
          - -c
          - >-
            exec 3<>/dev/tcp/127.0.0.1/{{ $v.ports.http }} &&
            printf 'GET /health HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3 &&
            grep -Eq '"role": ?"(writer|replica|paused)"' <&3
      {{- else if eq $role "router" }}
      {{- /* Every router answers /health with 503 during a failover, when it must stay in the Service to hold clients. */}}
      {{- include "sextant.answers" . | nindent 6 }}
      {{- else }}
      timeoutSeconds: 5
      httpGet: {path: /health, port: http}
      {{- end }}
    {{- if eq $role "router" }}
    {{- /* The router keeps accepting clients until the nodes have removed it from the Service. */}}
    lifecycle:
      preStop:
        exec: {command: [sleep, "5"]}
    {{- end }}
    terminationMessagePolicy: FallbackToLogsOnError
    resources: {{ toJson .values.resources }}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
      {{- with .values.seccompProfile }}
      seccompProfile: {{ toJson . }}
      {{- end }}
    volumeMounts:
      - {name: config, mountPath: /etc/sextant/config, readOnly: true}
      - {name: tls, mountPath: /etc/sextant/tls, readOnly: true}
      - {name: tmp, mountPath: /tmp}
      {{- if has $role (list "meta" "segment") }}
      - {name: data, mountPath: /var/lib/sextant}
      {{- end }}
      {{- if and $archives $v.archive.claim }}
      - {name: archive, mountPath: /srv/sextant-archive}
      {{- end }}
      {{- range $volume, $secret := $secrets }}
      {{- if $secret }}
      - {name: {{ $volume }}, mountPath: /etc/sextant/{{ $volume }}, readOnly: true}
      {{- end }}
      {{- end }}
volumes:
  - {name: config, configMap: {name: {{ $name }}}}
  - name: tls
    secret:
      secretName: {{ quote $v.tls.clusterSecret }}
      defaultMode: 288 {{- /* 0440 */}}
      items:
        - {key: ca.crt, path: ca.crt}
        - {key: tls.crt, path: node.crt}
        - {key: tls.key, path: node.key}
  - {name: tmp, emptyDir: {}}
  {{- if and $archives $v.archive.claim }}
  - {name: archive, persistentVolumeClaim: {claimName: {{ quote $v.archive.claim }}}}
  {{- end }}
  {{- range $volume, $secret := $secrets }}
  {{- if $secret }}
  - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 288}}
  {{- end }}
  {{- end }}
{{- end }}

{{/* The selector and the pod template of a workload. Takes the dictionary of "sextant.pod", with optional additional `labels`. */}}
{{- define "sextant.workload" -}}
{{- $labels := merge (include "sextant.labels" (list .root .component) | fromYaml) (.labels | default dict) -}}
{{- $files := (include (print .root.Template.BasePath "/config.yaml") .root | fromYaml).data -}}
{{- $read := list (get $files (printf "%s.toml" .component)) -}}
{{- if eq .component "engine" }}{{ $read = append $read (get $files "pg_hba.conf") }}{{ end -}}
{{- if eq .component "engine" }}{{ $read = concat $read (compact (list .values.ident .values.hbaFiles)) }}{{ end -}}
{{- if eq .component "controller" }}{{ $read = append $read (get $files "branch-engine.json") }}{{ end -}}
{{- $checksum := toJson $read | sha256sum -}}
selector:
  matchLabels: {{ toJson $labels }}
template:
  metadata:
    labels: {{ toJson $labels }}
    annotations: {{ merge (dict "sextant/config-checksum" $checksum) .root.Values.podAnnotations | toJson }}
  spec: {{- include "sextant.pod" . | nindent 4 }}
{{- end }}

{{/*
What all StatefulSets share. Takes the root context. Rolling updates ignore disruption budgets, and those of three zones would run at the
same time, so pods are updated only when they are evicted or deleted.
*/}}
{{- define "sextant.stateful" -}}
serviceName: {{ include "sextant.name" . }}-pods
podManagementPolicy: Parallel
updateStrategy: {type: OnDelete}
{{- end }}

{{/* Takes the values of a component that has a data directory. */}}
{{- define "sextant.claim" -}}
volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ quote .size }}}
{{- end }}
