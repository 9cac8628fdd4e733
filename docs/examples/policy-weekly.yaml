# Rotates the etcd encryption key of one cluster every week, early on Sunday.
apiVersion: ichor.maesh.dev/v1alpha1
kind: RotationPolicy
metadata:
  name: weekly
  namespace: ichor-system
spec:
  clusters:
    names: [prod]
  etcdEncryption:
    # Shorter than a week, so that the key is due whenever the window opens.
    interval: 6d
  windows:
    - schedule: 0 4 * * SUN
      duration: 3h
  timeZone: Europe/Berlin
  export:
    # Your age public keys. If the controller runs in prod, its snapshots depend on this export.
    recipients: [age1...]
