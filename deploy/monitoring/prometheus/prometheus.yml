# Scrapes a local node and its services at their default addresses. To write the addresses of a
# running cluster instead, run: moldau monitoring export DIR --brokers HOST:PORT
# The alerts and dashboards depend on the labels cluster, job and host.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
alerting:
  alertmanagers:
    # To send notifications, create this file with the line: - targets: ["ALERTMANAGER:9093"]
    - file_sd_configs: [{files: [alertmanagers.yml]}]
scrape_configs:
  - job_name: "local-moldau"
    static_configs:
      - targets: ["127.0.0.1:9644"]
        labels: {cluster: "local", job: moldau, host: "127.0.0.1"}
  - job_name: "local-console"
    static_configs:
      - targets: ["127.0.0.1:8080"]
        labels: {cluster: "local", job: console, optional: "true", host: "127.0.0.1"}
  - job_name: "local-registry"
    static_configs:
      - targets: ["127.0.0.1:8081"]
        labels: {cluster: "local", job: registry, optional: "true", host: "127.0.0.1"}
  - job_name: "local-rest"
    static_configs:
      - targets: ["127.0.0.1:8082"]
        labels: {cluster: "local", job: rest, optional: "true", host: "127.0.0.1"}
  - job_name: "local-connect"
    static_configs:
      - targets: ["127.0.0.1:8083"]
        labels: {cluster: "local", job: connect, optional: "true", host: "127.0.0.1"}
  - job_name: "local-mirror"
    static_configs:
      - targets: ["127.0.0.1:8085"]
        labels: {cluster: "local", job: mirror, optional: "true", host: "127.0.0.1"}
  - job_name: "local-mirrormaker"
    static_configs:
      - targets: ["127.0.0.1:8086"]
        labels: {cluster: "local", job: mirrormaker, optional: "true", host: "127.0.0.1"}
  - job_name: "local-sql"
    static_configs:
      - targets: ["127.0.0.1:8088"]
        labels: {cluster: "local", job: sql, optional: "true", host: "127.0.0.1"}
  - job_name: "local-balancer"
    static_configs:
      - targets: ["127.0.0.1:9090"] # Prometheus has the same default port, so move one of the two
        labels: {cluster: "local", job: balancer, optional: "true", host: "127.0.0.1"}
