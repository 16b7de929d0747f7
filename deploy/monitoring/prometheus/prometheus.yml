# Scrapes a local node and its services at their default addresses. To write the addresses of a
# running cluster instead, run: moldau monitoring export DIR --brokers HOST:PORT
# The alerts and dashboards depend on the label job.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: moldau
    static_configs:
      - targets:
          - "127.0.0.1:9644"
  - job_name: console
    static_configs:
      - targets:
          - "127.0.0.1:8080"
        labels: {optional: "true"}
  - job_name: registry
    static_configs:
      - targets:
          - "127.0.0.1:8081"
        labels: {optional: "true"}
  - job_name: rest
    static_configs:
      - targets:
          - "127.0.0.1:8082"
        labels: {optional: "true"}
  - job_name: connect
    static_configs:
      - targets:
          - "127.0.0.1:8083"
        labels: {optional: "true"}
  - job_name: mirror
    static_configs:
      - targets:
          - "127.0.0.1:8085"
        labels: {optional: "true"}
  - job_name: mirrormaker
    static_configs:
      - targets:
          - "127.0.0.1:8086"
        labels: {optional: "true"}
  - job_name: sql
    static_configs:
      - targets:
          - "127.0.0.1:8088"
        labels: {optional: "true"}
  - job_name: balancer
    static_configs:
      - targets:
          - "127.0.0.1:9090" # Prometheus has the same default port, so move one of the two
        labels: {optional: "true"}
