# Prometheus' configuration for compose.yaml. To be notified, add an `alerting` section with your Alertmanager.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: mini-torrent
    static_configs:
      - { targets: ["server:9464"], labels: { program: tracker } }
      - { targets: ["server:9465"], labels: { program: gateway } }
      - { targets: ["server:9466"], labels: { program: store } }
      - { targets: ["server:9467"], labels: { program: daemon } }
