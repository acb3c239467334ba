# Scrapes the three hosts of docs/operations/cluster.md ("Several hosts"). `sextant dev` writes an equivalent file for its own ports to
# DIR/prometheus/. Dashboards use the labels `job`, `instance` and `zone`.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [recording.yml, alerts.yml]

scrape_configs:
  - job_name: sextant-meta
    static_configs:
      - {targets: ["10.0.0.1:5461"], labels: {instance: meta-1, zone: "0"}}
      - {targets: ["10.0.0.2:5461"], labels: {instance: meta-2, zone: "1"}}
      - {targets: ["10.0.0.3:5461"], labels: {instance: meta-3, zone: "2"}}

  - job_name: sextant-segment
    static_configs:
      - {targets: ["10.0.0.1:5481"], labels: {instance: segment-1, zone: "0"}}
      - {targets: ["10.0.0.1:5482"], labels: {instance: segment-2, zone: "0"}}
      - {targets: ["10.0.0.2:5481"], labels: {instance: segment-3, zone: "1"}}
      - {targets: ["10.0.0.2:5482"], labels: {instance: segment-4, zone: "1"}}
      - {targets: ["10.0.0.3:5481"], labels: {instance: segment-5, zone: "2"}}
      - {targets: ["10.0.0.3:5482"], labels: {instance: segment-6, zone: "2"}}

  - job_name: sextant-engine
    static_configs:
      - {targets: ["10.0.0.1:5491"], labels: {instance: engine-1, zone: "0"}}
      - {targets: ["10.0.0.2:5491"], labels: {instance: engine-2, zone: "1"}}

  - job_name: sextant-router
    static_configs:
      - {targets: ["10.0.0.1:6434"], labels: {instance: router-1, zone: "0"}}
      - {targets: ["10.0.0.2:6434"], labels: {instance: router-2, zone: "1"}}
      - {targets: ["10.0.0.3:6434"], labels: {instance: router-3, zone: "2"}}
