# Jinja control lines left in the file.
# contract: v1.12
# machine-type: worker
# want: :7:
# want: template
machine:
{% if gpu %}
  kernel:
    modules:
      - name: nvidia
{% endif %}
