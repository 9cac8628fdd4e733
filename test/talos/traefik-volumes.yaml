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
