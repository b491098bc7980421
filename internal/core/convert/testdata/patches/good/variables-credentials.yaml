# Variables whose names end on words for secrets: they go into the Secret, and the others stay.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: exporter
environment:
  - DB_PASS=hunter2
  - REDIS_PASSWD=hunter2
  - GCP_CREDENTIALS=hunter2
  - OPENAI_APIKEY=hunter2
  - TLS_BYPASS=false
