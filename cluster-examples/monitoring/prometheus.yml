# Use this file as /etc/prometheus/prometheus.yml, or copy its vipd sections into your own file.
global:
  # With these intervals and alertmanager.yml, an outage pages within 30 seconds.
  scrape_interval: 5s
  scrape_timeout: 3s
  evaluation_interval: 1s

rule_files:
  - /etc/prometheus/vipd.rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: [127.0.0.1:9093]

scrape_configs:
  # Scrape `vipctl web` on every node, including witnesses. The label `cluster` distinguishes clusters.
  - job_name: vipd
    scheme: https
    tls_config:
      ca_file: /etc/prometheus/vipd-web.pem
    basic_auth:
      username: prometheus
      password_file: /etc/prometheus/vipd-web.password
    static_configs:
      - targets: [10.0.0.1:7480, 10.0.0.2:7480, 10.0.0.3:7480]
        labels: {cluster: prod}

  # If the nodes already run node_exporter, you can use its textfile collector with vipd-metrics.timer instead:
  # - job_name: node
  #   static_configs:
  #     - targets: [10.0.0.1:9100, 10.0.0.2:9100, 10.0.0.3:9100]
  #       labels: {cluster: prod}
