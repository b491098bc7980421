# Merge this into your Alertmanager's configuration. The two routes go before your own.
route:
  receiver: default # stands for your own
  routes:
  - matchers: ['alertname =~ "IchorRollout(Started|NeedsUser|Ended)"']
    receiver: ichor-chat
    group_by: [alertname, namespace, cluster, time] # one message for each event
    group_wait: 0s
    repeat_interval: 1h # longer than these alerts last
  - matchers: ['alertname = "IchorNodeDisrupted"']
    receiver: ichor-nobody

receivers:
- name: default
- name: ichor-nobody
- name: ichor-chat
  # Any chat with Slack's incoming webhooks, such as Mattermost. The file holds the webhook's URL.
  slack_configs:
  - api_url_file: /etc/alertmanager/secrets/ichor-chat/url
    send_resolved: false
    color: '{{ if .CommonLabels.reason }}warning{{ else }}good{{ end }}'
    title: '{{ .CommonLabels.alertname }}'
    title_link: '{{ .CommonAnnotations.runbook_url }}'
    text: '{{ .CommonAnnotations.summary }}'

# The alerts of a workload cluster need the label cluster with the name of its Cluster, and the Node's name in node or instance.
inhibit_rules:
- source_matchers: ['alertname = "IchorNodeDisrupted"']
  target_matchers: ['alertname !~ "Ichor.*"']
  equal: [cluster, node]
- source_matchers: ['alertname = "IchorNodeDisrupted"']
  target_matchers: ['alertname !~ "Ichor.*"']
  equal: [cluster, instance]
