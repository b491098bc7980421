# Template of a chart, not filled in.
# contract: v1.14
# machine-type: worker
# want: template
apiVersion: v1alpha1
kind: LinkConfig
name: {{ .Values.interface }}
addresses:
  - address: {{ .Values.address }}
