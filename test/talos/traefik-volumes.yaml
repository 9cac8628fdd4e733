# Traefik with the emptyDir that its chart gives it. The test cluster has no ACME server, so the access log stands in for
# the certificates. The rest is in real-applications.yaml.
apiVersion: apps/v1
kind: Deployment
metadata: { namespace: apps, name: traefik-file }
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: traefik-file }
  template:
    metadata:
      labels: { app.kubernetes.io/name: traefik-file }
    spec:
      serviceAccountName: traefik
      hostNetwork: true
      containers:
        - name: traefik
          image: traefik/traefik:1
          args:
            - "--entrypoints.web.address=:8001"
            - --providers.kubernetesingress
            - --global.checknewversion=false
            - --accesslog.filepath=/data/access.log
          readinessProbe: { tcpSocket: { port: 8001 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
      volumes: [{ name: data, emptyDir: {} }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { namespace: apps, name: traefik-empty }
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: traefik-empty }
  template:
    metadata:
      labels: { app.kubernetes.io/name: traefik-empty }
    spec:
      serviceAccountName: traefik
      hostNetwork: true
      containers:
        - name: traefik
          image: traefik/traefik:1
          args:
            - "--entrypoints.web.address=:8002"
            - --providers.kubernetesingress
            - --global.checknewversion=false
          readinessProbe: { tcpSocket: { port: 8002 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
      volumes: [{ name: data, emptyDir: {} }]
---
# It writes one file, once, into a volume that its init container also mounts. Traefik's role makes Ichor restart it.
apiVersion: apps/v1
kind: Deployment
metadata: { namespace: apps, name: writer }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: writer }
  template:
    metadata:
      labels: { app.kubernetes.io/name: writer }
    spec:
      serviceAccountName: traefik
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: init
          image: busybox:1
          command: [sh, -c, "[ -w /data ]"]
          volumeMounts: [{ name: data, mountPath: /data }]
      containers:
        - name: writer
          image: busybox:1
          command:
            [
              sh,
              -c,
              "sleep 2; [ -e /data/state ] || echo $RANDOM$RANDOM > /data/state; trap exit TERM; sleep 86400 & wait",
            ]
          readinessProbe: { exec: { command: [sh, -c, "[ -s /data/state ]"] }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
      volumes: [{ name: data, emptyDir: {} }]
