# Precomputed series for long-term trends.
groups:
  - name: sextant
    interval: 15s
    rules:
      - record: sextant:statements:rate1m
        expr: sum(rate(sextant_sql_statements_total[1m]))
      - record: sextant:commit_seconds:p99_1m
        expr: histogram_quantile(0.99, sum by (le) (rate(sextant_sql_commit_seconds_bucket[1m])))
      - record: sextant:log_write_seconds:p99_1m
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(sextant_segment_log_write_seconds_bucket[1m])))
      - record: sextant:log_bytes:rate1m
        expr: sum(rate(sextant_volume_log_bytes_total[1m]))
