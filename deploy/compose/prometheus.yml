# Scrapes the containers of compose.yaml. An alert rule uses the job name moldau.
global:
  scrape_interval: 15s
scrape_configs:
  - job_name: moldau
    static_configs: [{targets: ["node1:9644", "node2:9644", "node3:9644"], labels: {cluster: compose}}]
  - job_name: registry
    static_configs: [{targets: ["registry:8081"], labels: {cluster: compose}}]
  - job_name: connect
    static_configs: [{targets: ["connect:8083"], labels: {cluster: compose}}]
  - job_name: sql
    static_configs: [{targets: ["sql:8088"], labels: {cluster: compose}}]
  - job_name: balancer
    static_configs: [{targets: ["balancer:9090"], labels: {cluster: compose}}]
  - job_name: console
    static_configs: [{targets: ["console:8080"], labels: {cluster: compose}}]
rule_files:
  - alerts.yml
