# Arguments as a list of flags, as in a pod.
# contract: v1.14
# machine-type: worker
# want: /extraArgs
# want: want a map, found a list
apiVersion: v1alpha1
kind: KubeletConfig
extraArgs:
  - --rotate-server-certificates=true
