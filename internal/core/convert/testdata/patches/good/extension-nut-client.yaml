# Shut down with the UPS of the rack.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: nut-client
configFiles:
  - mountPath: /usr/local/etc/nut/upsmon.conf
    content: |
      MONITOR rack12@ups.corp.example.com 1 monuser 8xQm2pTz secondary
      SHUTDOWNCMD "/sbin/poweroff"
      POLLFREQ 5
      DEADTIME 15
